"""Starts Quintet's programs and talks to them: for the tests in tests/e2e, and for scripts.

Begin with sandbox.py. Only needs.py depends on pytest; the fixtures are in tests/conftest.py.
"""
