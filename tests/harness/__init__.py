"""Starts Quintet's programs and talks to them: for the tests in tests/e2e, and for scripts.

Begin with sandbox.py. The fixtures are in tests/conftest.py. Only needs.py and its users import pytest.
"""
