"""The bookkeeping of `campaigns/actors --bank`: what each account must hold, by the clients' ledger alone."""
import collections
from typing import Callable, NamedTuple
from cluster import Failed


class Statement(NamedTuple):
    balance: int
    sent: int
    received: int
    misordered: int
    remittances: int
    received_at: int


# For each payer: the number of a transfer there, its receiver and its amount.
Transfers = dict[int, list[tuple[int, int, int]]]


def total(accounts: list[Statement]) -> int: return sum(account.balance for account in accounts)
def received(accounts: list[Statement]) -> int: return sum(account.received for account in accounts)


def statements(lines: bytes, count: int) -> list[Statement]:
    rows = sorted(list(map(int, line.split())) for line in lines.splitlines())
    if [row[0] for row in rows] != list(range(count)): raise Failed("a scan has not read each account once")
    return [Statement(*row[1:]) for row in rows]


def transfers(lines: bytes) -> Transfers:
    """Ignores a last line that is still being written."""
    found = collections.defaultdict(list)
    for line in lines.split(b"\n")[:-1]:
        payer, number, receiver, amount = map(int, line.split())
        found[payer].append((number, receiver, amount))
    return {payer: sorted(own) for payer, own in found.items()}


def after(before: list[Statement], made: Transfers) -> list[Statement]:
    """The accounts once all transfers have arrived. One to the receiver -1 comes back."""
    balances, counts = [account.balance for account in before], [account.received for account in before]
    for payer, own in made.items():
        for due, (number, receiver, amount) in enumerate(own, before[payer].sent + 1):
            if number != due: raise Failed(f"a client's transfer is lost or applied twice: account {payer} has number {number} after {due - 1}")
            if receiver < 0: receiver = payer
            balances[payer] -= amount
            balances[receiver] += amount
            counts[receiver] += 1
    return [account._replace(balance=balances[at], sent=account.sent + len(made.get(at, [])), received=counts[at])
            for at, account in enumerate(before)]


def kept(made: Transfers, acknowledged: Transfers, restored: list[Statement]) -> Transfers:
    """The transfers that a backup has. It must have those that were acknowledged before it began."""
    for payer, own in acknowledged.items():
        if own[-1][0] > restored[payer].sent: raise Failed(f"the backup lacks transfer {own[-1][0]} of account {payer}: {restored[payer]}")
    return {payer: [transfer for transfer in own if transfer[0] <= restored[payer].sent] for payer, own in made.items()}


def check(found: list[Statement], due: list[Statement]) -> None:
    if total(found) != total(due): raise Failed(f"the total is {total(found)} instead of {total(due)}")
    for at, (account, right) in enumerate(zip(found, due)):
        if account[:3] != right[:3]: raise Failed(f"account {at} differs from the ledger: {account} instead of {right}")
        if account.misordered: raise Failed(f"account {at} got payments out of order: {account}")


def check_the_checks() -> None:
    """Each planted fault must be reported as what it is."""
    first = [Statement(10, 0, 0, 0, 0, 0)] * 2
    made = transfers(b"0 2 -1 5\n0 1 1 3\n1 1")
    payer, receiver = Statement(7, 2, 1, 0, 0, 0), Statement(13, 0, 1, 0, 0, 0)
    due = after(first, made)
    check([payer, receiver], due)
    faults: list[tuple[str, Callable[[], object]]] = [
        ("total is 17", lambda: check([payer, first[1]], due)),
        ("total is 23", lambda: check([payer, receiver._replace(balance=16, received=2)], due)),
        ("differs", lambda: check(first, due)),
        ("out of order", lambda: check([payer, receiver._replace(misordered=1)], due)),
        ("applied twice", lambda: after(first, transfers(b"0 2 1 3\n"))),
        ("backup lacks", lambda: kept(made, made, first)),
    ]
    for words, planted in faults:
        try: planted()
        except Failed as failure:
            if words in str(failure): continue
        raise Failed(f"the checks miss a planted fault: {words}")
