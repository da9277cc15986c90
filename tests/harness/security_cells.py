"""The columns of tests/e2e/security_table_test.py: security settings alone, in pairs, and with a file that is bad."""
import dataclasses
import itertools

PASSWORD, SECRET = "sesame", "shibboleth"
FILE_FLAGS = ("tls_cert", "tls_key", "tls_ca", "password_file", "cluster_secret")


@dataclasses.dataclass
class Cell:
    """`"tls" in cell` asks for a setting. `bad_file` is missing or empty, and `flags` name it."""
    settings: tuple
    flags: dict
    bad_file: str = ""

    def __contains__(self, setting):
        return setting in self.settings

    def __str__(self):
        return "+".join(self.settings) + (f"-{self.bad_file}" if self.bad_file else "")


def cells_of(columns, larger):
    """`columns` has the flags of each setting. `larger` names groups of more than two settings.

    Each file is also bad in each setting that has it: alone, and beside a good setting that could hide the mistake.
    """
    def flags_of(settings):
        return {flag: value for setting in settings for flag, value in columns[setting].items()}

    groups = [*itertools.combinations(columns, 1), *itertools.combinations(columns, 2), *larger]
    cells = [Cell(group, flags_of(group)) for group in groups]
    for setting, flags in columns.items():
        good = "password" if "tls_ca" in flags else "tls"
        for flag, fault in itertools.product([flag for flag in FILE_FLAGS if flag in flags], ["missing", "empty"]):
            for group in (setting,), (setting, good):
                cells.append(Cell(group, {**flags_of(group), flag: f"{fault}_{flag}"}, f"{fault}_{flag}"))
    return cells


def write_files(box):
    """All files that cells name, except for the certificates."""
    box.write("password", PASSWORD)
    box.write("secret", SECRET)
    for flag in FILE_FLAGS:
        box.write(f"empty_{flag}", "")
