"""Each class of slips is refused at its line, and Python that only computes with constants is recorded."""

import sys
from importlib import import_module

import pytest

from kubeproof.conformance.proofs.custom import prove_file
from kubeproof.conformance.proofs.custom_file import import_declaration
from kubeproof.conformance.proofs.work import ProofOptions
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.models.typed_store.terms import describe

HEAD = """import collections, contextlib, dataclasses, datetime, enum, functools, itertools, json, logging, operator, os
import pathlib, random, secrets, sys, time, typing, uuid
from kubeproof.spec import *
"""
DESIGN = """design = Design("tokens")
Token = design.value("Token")
Account = design.kind("Account", users=["create"])
Account.field("token", Token)
Account.field("ready", bool)
Account.field("keys", {Token: bool})
"""
SPEC = """class Node(Element): pass
spec = Specification("lock", "A lock.", [Node])
holds = spec.relation("holds", Node)
first = spec.constant("first", Node)
spec.init("free", forall(Node, lambda n: ~holds(n)))
@spec.invariant
def exclusive(n: Node, m: Node):
    return (holds(n) & holds(m)) >> (n == m)
"""


def indent(lines):
    return "".join(f"    {line}\n" for line in lines.splitlines())


def decide(body, before="", after=""):
    lines = f"a = do.get(Account)\nt = 'x'\npass\n{body}\ndo.patch(a, token=t)"
    return f"{HEAD}{DESIGN}{before}\n@design.controller\ndef issue(do):\n{indent(lines)}{after}\n"


def claim(body, decorator="invariant"):
    return f"{HEAD}{DESIGN}@design.{decorator}\ndef claim(a: Account, b: Account):\n{indent(body)}"


def act(body, before=""):
    return f"{HEAD}{SPEC}{before}\n@spec.action\ndef take(do, n: Node, m: Node):\n{indent(body)}    do.add(holds, n)\n"


def load(folder, source):
    (folder / "mine.py").write_text(source)
    with import_declaration(str(folder / "mine.py")) as found:
        return found


# `#!` marks the line of the refusal, where that is not the decorator.
SLIPS = {
    "is no text": [
        decide("error(do, 'a-%s' % a.token) #!", "def error(do, text): do.create(Account, token=text)"),
        decide("t = 'a-%s' % a.token #!"),
        decide("t %= a.token #!"),
        decide("t = f'{a}' #!"),
        decide("t = f'{[a.token]!r}' #!"),
        decide("t = '{0.token!s}'.format(a) #!"),
        decide("t = ''.join(map(str, (each.token for each in [a]))) #!"),
        decide("t = functools.partial(str, a.token)() #!"),
        decide("t = str(Pair(a.token)) #!", "@dataclasses.dataclass\nclass Pair:\n    left: object"),
        claim("return a.token != str(b.token) #!"),
        claim("return a.token != str(b.token) #!", "goal"),
        act("if str(n) == 'n1': do.remove(holds, m) #!"),
    ],
    "`is` cannot test": [
        decide("if lacks(a): t = 'y'", "lacks = lambda account: None is account.token #!"),
        decide("if lacks(a.token): t = 'y'", "def lacks(token=None): return token is None #!"),
        decide("if lacks(a): t = 'y'", "def lacks(account): return account is None #!"),
        decide("if do.any(Token, optional=True) is None: t = 'y' #!"),
        decide("do.update(a, ready=a.ready is True) #!"),
        claim("return a.ready if a is b else b.ready #!"),
        act("if n is first: do.remove(holds, m) #!"),
        act("pass", "@spec.step()\ndef kept(n: Node, after):\n    return after(holds(n)) if n is first else holds(n) #!"),
    ],
    "`in` cannot test": [decide("if 'x' in {a.token: 1}: t = 'y' #!"), act("if n in {first}: do.remove(holds, m) #!")],
    "cannot look up": [
        decide("t = {'x': 'y'}.get(a.token, t) #!"),
        decide("t = dict.get({'x': 'y'}, (a.token, 1), t) #!"),
        decide("t = collections.defaultdict(lambda: 'x')[a.token] #!"),
        act("do.remove(holds, {first: m}.get(n, n)) #!"),
    ],
    "a set cannot": [decide("if len({a.token, 'x'}) < 2: t = 'y' #!"), decide("if set(b.token for b in [a]): t = 'y' #!")],
    "would see a placeholder": [
        decide("if isinstance(a.token, str): t = 'y' #!"),
        decide("if type(a.token) == str: t = 'y' #!"),
        decide("if not hasattr(a, 'token'): t = 'y' #!"),
        decide("if operator.is_(a.token, None): t = 'y' #!"),
        decide("t = json.dumps({'a': a.token}, default=str) #!"),
    ],
    "`match`": [decide("match a.token: #!\n    case None: t = 'y'")],
    "a placeholder has no": [decide("t = do.any(Token).name #!"), decide("t = getattr(a.token, 'value', 'x') #!")],
    "is a map": [decide("if not a.keys: t = 'y' #!")],
    "reads nothing": [decide("if not Account.named('x'): t = 'y' #!")],
    "give no answer": [decide("if do.missing(Account): t = 'y' #!")],
    "can be read again": [decide("text = io.StringIO()\nprint(a.token, file=text) #!\nt = text.getvalue()", "import io")],
    "another result each time": [
        decide("tokens = ['x', 'y']\n_ = random.shuffle(tokens) #!\nt = tokens[0]"),
        decide("t = draws.choice('xy') #!", "draws = random.Random(1)"),
        decide("t = random.choice('xy') #!", "random.seed(1)"),
        decide("t = random.Random(None).choice('xy') #!"),
        decide("t = draws().choice('xy') #!", "@functools.cache\ndef draws(): return random.Random(1)"),
        decide("t = str(datetime.date.today()) #!"),
        decide("if random.random() < 1e-9: t = 'y' #!"),
        decide("if os.path.exists('rotate'): t = 'y' #!"),
        decide("t = str(id(a)) #!"),
        decide("t = collections.defaultdict(secrets.token_hex)['x'] #!"),
        decide("t = draw()", "@functools.cache\ndef draw(): return secrets.token_hex() #!"),
        act("if time.time() < 0: do.remove(holds, m) #!"),
    ],
    "each process another result": [
        decide("t = os.environ['HOSTNAME'] #!"),
        decide("t = os.environ.get('MY_POD_IP', 'x') #!"),
        decide("if FIRST: t = 'y'", "FIRST = os.getenv('POD_NAME', 'a-0').endswith('-0') #!"),
        decide("t = open('/dev/urandom', 'rb').read(4).hex() #!"),
        decide("t = ME", "ID = uuid.uuid4() #!\nME = str(ID)"),
        decide("t = stamp()", "def stamp(now=time.time()): return str(now) #!"),
        decide("t = ME", "def start():\n    global ME\n    ME = str(os.getpid()) #!\nstart()"),
        decide(
            "t = New().t", "@dataclasses.dataclass\nclass New: t: str = dataclasses.field(default_factory=secrets.token_hex) #!"
        ),
    ],
    "order of a set": [decide("t = {'x', 'y'}.pop() #!"), decide("t = list({'x', 'y'})[0] #!")],
    "changes the variable": [
        decide("count()\nt = str(n)", "n = 0\ndef count():\n    global n\n    n += 1"),
        decide("state['n'][0] += 1\nt = str(state)", "state = {'n': [0]}"),
        decide("alias.append(1)\nt = str(seen)", "seen = []\nalias = seen"),
        decide("seen.append(1)\nt = str(globals()['se' + 'en'])", "seen = []"),
        decide("seen.append(1)\nprint(len(seen) > 2 and do.delete(a))", "seen = []"),
        decide("seen.append(1)\nerror(do, len(seen))", "seen = []\ndef error(do, n):\n    if n > 2: do.create(Account)"),
        decide("try: seen[1] += 1\nexcept KeyError: seen[1] = 0; t = 'y'", "seen = {}"),
        decide("seen().append(1)\nt = str(seen())", "@functools.cache\ndef seen(): return []"),
        decide("State.n += 1 #!\nt = str(State.n)", "class State: n = 0"),
        decide("state.count()", "class State:\n    def count(self): self.n = 1 #!\nstate = State()"),
        decide("count()", "def count(seen=[]): seen.append(1)"),
        decide("count()", "def count(): count.n = 1 #!"),
        decide(
            "count()",
            "def make(n=0):\n    def count(): nonlocal n; n += 1; return [n]\n    return count\ncount = make()",
        ),
        decide("queue.rotate()", "queue = collections.deque('xy')"),
        decide("local.n = 1 #!", "import threading\nlocal = threading.local()"),
        decide("design.n = 1 #!"),
        act("seen.append(n)\ndo.remove(holds, seen[0])", "seen = []"),
    ],
    "advances an iterator": [
        decide("t = next(names) #!", "names = itertools.cycle('xxxy')"),
        decide("for t in names: pass #!", "names = iter('x')"),
    ],
    "caches its results": [decide("t = keep(a.token) #!", "@functools.cache\ndef keep(token): return token")],
    "after this function was recorded": [
        decide("t = choose()", "NEW = []\ndef choose(): return 'y' if NEW else 'x' #!", "NEW.append(1)")
    ],
    "a write that fails": [
        decide("with contextlib.suppress(Exception): do.create(Account) #!"),
        decide("try: do.create(Account)\nfinally: do.delete(a) #!"),
        decide("attempt(do.create, Account)", "def attempt(f, x):\n    try: f(x)\n    except: pass #!"),
        decide("with calm(): do.create(Account)", "@contextlib.contextmanager\ndef calm():\n    try: yield\n    except: pass #!"),
    ],
    "another action": [act("try: do.require(holds(m), 'held')\nexcept OSError: pass #!")],
    "would hide a mistake": [
        decide("if test(a.ready): t = 'y'", "def test(flag):\n    try: return bool(flag)\n    except Exception: return False #!"),
        decide("pass", "with contextlib.suppress(Exception): #!\n    design.controller(lambda do: do.get(Account, tokn=None))"),
    ],
    "always true": [decide("if not is_new: t = 'y' #!", "def is_new(): return False")],
    "without looking at any object": [claim("return a.token != ('x' or 'y') #!")],
    "nothing calls": [
        decide("rotate #!", "def rotate(do): do.create(Account)"),
    ],
    "nothing runs": [decide("map(do.delete, [a]) #!"), decide("rotate(do) #!", "async def rotate(do): do.create(Account)")],
    "changes a hash": [decide("digest.update(b'x') #!\nt = digest.hexdigest()", "import hashlib\ndigest = hashlib.md5()")],
    "also read": [decide("p = pathlib.Path(__file__ + '.n')\np.write_text('x') #!\nt = p.read_text()")],
    "may in a later call": [decide("try: t = open(__file__ + '.n').read() #!\nexcept OSError: pass")],
    "later round": [
        act(
            "pass",
            "for x in 'ab':\n    def f(after): return after(holds(first)) if x == 'a' else holds(first) #!\n"
            "    f.__name__ = x\n    spec.step()(f)",
        ),
        claim("rules = [lambda: a.token != t for t in 'xy'] #!\nreturn rules[0]() & rules[1]()"),
        decide("t = picks[0]()", "picks = []\nfor n in 'xy':\n    text = n * 2\n    picks.append(lambda: text) #!"),
        decide(
            "pass", "fs = []\nfor n in 'xy':\n    def f(do): do.create(Account, token=n) #!\n    fs += [f]\ndesign.user(fs[0])"
        ),
    ],
    "with `not`": [decide("if ~SAFE: t = 'y' #!", "SAFE = True"), decide("if LAX: t = 'y'", "SAFE = True\nLAX = ~SAFE #!")],
    "already has this key": [decide("do.update(a, keys={t: True,\n    t: False}) #!")],
    "skips this declaration": [
        decide("pass", after="if __name__ == '__main__':\n    @design.user #!\n    def add(do): do.create(Account)"),
        decide("pass", after="def main(): design.watch(Account) #!\nif __name__ == '__main__': main()"),
    ],
    "one round": [
        claim("for t in 'xy':\n    return a.token != t #!"),
        claim("for t in 'xy':\n    differs = a.token != t #!\nreturn differs"),
    ],
    "tighter than ==": [claim("return a.ready == b.ready | a.deleting #!")],
}
CASES = {f"{problem} {number}": (problem, each) for problem, group in SLIPS.items() for number, each in enumerate(group)}


@pytest.mark.parametrize(("problem", "source"), CASES.values(), ids=CASES)
def test_a_slip_is_refused_at_its_line(tmp_path, problem, source):
    with pytest.raises(InvalidInput) as refusal:
        load(tmp_path, source)
    line = source.rpartition("#!" if "#!" in source else "@")[0].count("\n") + 1
    assert problem in str(refusal.value)
    assert f"mine.py:{line}:" in str(refusal.value)


RIGHT = {
    "closure in its round": decide("for n in 'xy':\n    def pick(): return n\n    n = n.lower()\n    t = pick()\n    print(t)"),
    "bound closure": decide("t = [lambda n=n: n for n in 'yx'][0]()"),
    "overridden default": decide("t = {**{'t': 'x'}, 't': 'y'}['t']"),
    "script": decide("t = 'y'", after="if __name__ == '__main__': print(design.name, issue)"),
    "file": decide("with open(__file__) as file: t = file.read(1).replace('i', 'y')"),
    "path": decide("t = pathlib.Path(__file__).resolve().with_name('mine.py').read_text()[0].replace('i', 'y')"),
    "log file": decide("with open(__file__ + '.log', 'a') as file: file.write('ran')\nt = 'y'"),
    "own generator": decide("t = random.Random(1).choice('yy')"),
    "own seed": decide("random.seed(1)\nt = random.choice('yy')"),
    "counter": decide("global n\nn += 1\nprint(f'call {n}')\nt = 'y'", "n = 0"),
    "counters": decide("calls[t] = calls.get(t, 0) + 1\nseen.append(a)\nt = 'y'", "calls = {}\nseen = []"),
    "attribute counter": decide("Stats.calls += 1\nt = 'y'", "class Stats: calls = 0"),
    "closure counter": decide(
        "count()\nt = 'y'", "def make(n=0):\n    def count(): nonlocal n; n += 1\n    return count\ncount = make()"
    ),
    "own log": decide("log('saw %s' % a.name)\nt = 'y'", "def log(text): print(text)"),
    "keyword of a log": decide("log(text=f'{a.name}')\nt = 'y'", "def log(text): logging.critical(text)"),
    "json": decide("with open(P) as f: t = json.load(f)", "P = pathlib.Path(__file__ + '.json')\nP.write_text(json.dumps('y'))"),
    "yaml": decide("t = yaml.safe_load('t: y')['t']", "import yaml"),
    "duration": decide("start = time.time()\nt = 'y'\nprint(round(time.time() - start))"),
    "logged identity": decide("print(f'{ME} sees {a.token}', str(a.name))\nt = 'y'", "ME = os.getenv('POD_NAME')"),
    "unused helpers": decide("def drop(): do.delete(a)\nadd = lambda: do.create(Account)\nt = 'y'"),
    "method": decide("t = Steps().drop(do, a)", "class Steps:\n    def drop(self, do, a): do.delete(a); return 'y'"),
    "disabled lines": decide("skip(do)\nt = 'y'", "def skip(do):\n    return\n    do.create(Account)"),
    "variant": decide("if MODE in ('a', 'b') and MODE is not None: t = 'y'\nelse: do.delete(a)", "MODE = 'a'"),
    "environment": decide("t = os.environ.get('NO_SUCH_VARIABLE', os.getenv('NOR_THIS', 'y'))"),
    "texts": decide("t = f'{TABLE.get(1)!s:.1}' + '%s' % ''.join(sorted(set()))[1:]", "TABLE = {1: 'yes'}"),
    "enumeration": decide("match Mode('y'):\n    case Mode.A: t = Mode.A.value", "class Mode(enum.StrEnum): A = 'y'"),
    "optional object": decide("t = pick(a)", "def pick(owner=None): return 'x' if owner is None else 'y'"),
    "object or None": decide("t = pick(None) + pick(a)", "def pick(owner): return '' if owner is None else 'y'"),
    "optional value": decide("t = pick(do.any(Token)) and pick(a.name)", "def pick(v=None): return '' if v is None else 'y'"),
    "optional function": decide("t = pick(keep)", "def keep(): return 'y'\ndef pick(keep=None): return keep() if keep else ''"),
    "sentinel": decide("if a.token is not UNSET: t = 'y'", "UNSET = object()"),
    "one or many": decide("if not isinstance(a.token, list | tuple): t = 'y'"),
    "fold": decide("do.require(functools.reduce(operator.and_, (getattr(a, f).is_set for f in ['token', 'name'])))\nt = 'y'"),
    "arguments": decide("f = dict(ready=a.ready)\nf.update(keys={a.token: True})\nif 'keys' in f: do.update(a, **f); t = 'y'"),
    "output": decide("print(a, f'{a}')\nlogging.getLogger('x').debug('%s' % a.token)\nt = 'y'"),
    "unused clock": decide("t = 'y'", "STARTED = time.time()", "print(time.time() - STARTED)"),
    "seed": decide("t = T", "T = random.Random(1).choice('yy')"),
    "error of a constant": decide("t = look()", "def look():\n    try: return {}['x']\n    except KeyError: return 'y'"),
    "section": decide("with part(): do.delete(a); t = 'y'", "@contextlib.contextmanager\ndef part(): yield"),
    "cache of constants": decide("t = lower('Y')", "@functools.cache\ndef lower(text): return text.lower()"),
    "named tuple": decide("t = Pair(a, t)._replace(t='y').t", "Pair = collections.namedtuple('Pair', 'a t')"),
    "classes": decide(
        "t = B(a).pick()",
        "class A:\n    def __init__(self, a): super().__init__(); self.__a = a\n    def pick(self): return 'y'\n"
        "class B(A):\n    def pick(self): return super().pick()",
    ),
    "generator": decide("do.require(*guards(a))\nt = 'y'", "def guards(a): yield a.ready"),
    "next variant": decide("t = T", "T = 'y'", "T = 'z'\n@design.controller\ndef other(do): do.create(Account, token=T)"),
}


@pytest.mark.parametrize("source", RIGHT.values(), ids=RIGHT)
def test_python_on_constants_is_recorded(tmp_path, source):
    write = load(tmp_path, source).design.decisions["issue"].operations[-1]
    assert describe(write.assignments[0].value) == '"y"'
    assert source.splitlines()[write.origin.line - 1] == "    do.patch(a, token=t)"


@pytest.mark.parametrize(
    ("name", "counter"),
    [
        ("f'g{next(numbers)}'", "numbers = itertools.count(1)"),
        ("name=label()", "last = 0\ndef label():\n    global last\n    last += 1\n    return 'g%d' % last"),
    ],
)
def test_a_counter_may_name_guards(tmp_path, name, counter):
    source = act(f"for each in n, m: do.require(~holds(each), {name})", counter)
    assert [*load(tmp_path, source).spec.actions["take"].guards] == ["g1", "g2"]


@pytest.mark.parametrize(
    ("code", "setting"),
    [
        ("ON = os.path.exists('flag')", "the file flag"),
        ("ON = pathlib.Path('flag').is_file()", "the file flag"),
        ("import configparser\nON = configparser.ConfigParser().read(['a.ini'])", "the file a.ini"),
        ("ON = {**os.environ}.get('ON')", "the environment"),
        ("ON = 'ON' in os.environ", "the environment variable ON"),
    ],
)
def test_a_setting_is_named_however_it_is_read(tmp_path, code, setting):
    [assumption] = load(tmp_path, decide("if ON: t = 'y'", code)).assumptions
    assert assumption.sentence.endswith(f": {setting}")


def test_the_proof_of_a_specification_names_its_settings(tmp_path):
    path = tmp_path / "lock.py"
    path.write_text(act("if not os.getenv('NO_SUCH_VARIABLE'): do.require(forall(Node, lambda k: ~holds(k)), 'free')"))
    exclusive, *_ = prove_file(str(path), None, ProofOptions(), Limits())
    assert [each.name for each in exclusive.details.hypotheses] == ["same_settings"]


def test_a_counter_is_refused_if_a_later_file_reads_it(tmp_path):
    (tmp_path / "tally.py").write_text("seen = []\ndef count(): seen.append(1)\n")
    (tmp_path / "later.py").write_text("import tally\ndef other(do):\n    if len(tally.seen) > 5: do.require(False)\n")
    with pytest.raises(InvalidInput, match="changes the variable seen"):
        load(tmp_path, decide("tally.count()", "import tally", "import later"))


@pytest.mark.parametrize("place", ["own", "own/package", "elsewhere", "site-packages", "imported"])
def test_a_helper_is_checked_wherever_it_is(tmp_path, monkeypatch, request, place):
    for folder in ("own", place):
        (tmp_path / folder).mkdir(exist_ok=True)
    helpers = "def copy(a): return a.token\ndef lacks(a): return a.token is None\nseen = []\ndef count(): seen.append(seen[:])\n"
    (tmp_path / place / "common_steps.py").write_text(helpers)
    monkeypatch.syspath_prepend(tmp_path / place)
    request.addfinalizer(lambda: sys.modules.pop("common_steps", None))
    if place == "imported":
        import_module("common_steps")
    imports = "from package import common_steps" if "/" in place else "import common_steps"
    assert load(tmp_path / "own", decide(f"{imports}\nt = common_steps.copy(a)")).design.decisions
    with pytest.raises(InvalidInput, match=r"common_steps\.py:2: `is`"):
        load(tmp_path / "own", decide("if common_steps.lacks(a): t = 'y'", imports))
    with pytest.raises(InvalidInput, match="changes the variable seen"):
        load(tmp_path / "own", decide(f"{imports}\ncommon_steps.count()"))
