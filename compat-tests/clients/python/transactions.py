"""The step transactions: producers that do what stdin says, a command per line; the runner's transactions_test.go has the commands."""

import sys

import steps

TARGET = "target"
GROUP = "copiers"


def run(open, read, refused):
    """open(id, timeout, copier) returns a producer with begin, write, copy, commit, abort and leave.
    refused(error) is true if it is fenced, or the coordinator has ended its transaction."""
    producers = {}
    for line in sys.stdin:
        command, name, *rest = line.split()
        try:
            if command == "read":
                answer = read(name)
            elif command.startswith("open"):
                producers[name], answer = open(rest[0], int(rest[1]), command == "open-copier"), None
            else:
                answer = getattr(producers[name], command)(*rest)
            answer = " ".join(answer or ["ok"])
        except Exception as error:  # the answer says what it was
            answer = "rejected" if refused(error) else steps.failed(error)
        print(answer, flush=True)
    sys.exit(0)
