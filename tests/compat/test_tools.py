"""The usual tool of a language compares today's binding with the sources of a release.

They need the history, and two of them a build. So the gate has the facts instead.
"""

import os
import pkgutil

import pytest

from checkout import REPOSITORY, ROOT, binding, run
from listers.csharp import DOTNET, sdk

pytestmark = pytest.mark.slow

APIDIFF = "golang.org/x/exp/cmd/apidiff@v0.0.0-20261009195045-ca0d7ba23607"


def test_griffe_finds_no_break(old):
    # Here, because the gate collects this file without the package.
    import griffe

    before, now = (
        griffe.load(
            "cluster_gossip", search_paths=[root / "bindings/python/src"], resolve_aliases=True
        )
        for root in (old.root, ROOT)
    )

    def counts(found):
        # griffe also reports a base class that has moved to another file or become indirect.
        if found.kind == griffe.BreakageKind.CLASS_REMOVED_BASE:
            binding()
            ancestors = {each.__name__ for each in pkgutil.resolve_name(found.obj.path).__mro__}
            return any(base.canonical_name not in ancestors for base in found.old_value)
        # These hooks only supplied names, and griffe checks the names themselves.
        if found.obj.name in ("__getattr__", "__dir__") and found.obj.parent.is_module:
            return False
        # No program can name a private default, such as a mark for a missing argument.
        is_default = found.kind == griffe.BreakageKind.PARAMETER_CHANGED_DEFAULT
        is_private = is_default and str(found.old_value.default).startswith("_")
        # griffe compares source text, so it also reports a constant that equals the old literal.
        if is_default and not is_private and isinstance(found.new_value.default, griffe.ExprName):
            binding()
            constant = pkgutil.resolve_name(found.new_value.default.canonical_path)
            return repr(constant) != str(found.old_value.default)
        return not is_private and found.obj.name != "__version__"

    breaks = [each.explain() for each in griffe.find_breaking_changes(before, now) if counts(each)]
    assert not breaks, "\n".join(breaks)


@pytest.fixture(scope="session")
def apidiff():
    folder = REPOSITORY / "build/releases/bin"
    run("go", "install", APIDIFF, env={**os.environ, "GOBIN": str(folder), "GOTOOLCHAIN": "local"})
    return folder / "apidiff"


def test_apidiff_finds_no_break(old, apidiff, tmp_path):
    def in_module(root, module, *words):
        flags = {"PKG_CONFIG": "true", "CGO_CFLAGS": f"-O0 -I{root}/include", "CGO_ENABLED": "1"}
        flags.update(
            GOFLAGS="-buildvcs=false -tags=gossip_shared", GOWORK="off", GOTOOLCHAIN="local"
        )
        return run(apidiff, *words, ".", cwd=root / module, env={**os.environ, **flags})

    for path in (old.root / "bindings/go").rglob("go.mod"):
        module = path.parent.relative_to(old.root)
        in_module(old.root, module, "-w", tmp_path / "old")
        assert not in_module(ROOT, module, "-incompatible", tmp_path / "old"), module


def test_apicompat_finds_no_break(old, tmp_path):
    """Compares the main package. The others need packages of NuGet, or are small."""
    folder, references = sdk()
    flags = ["-nologo", "-noconfig", "-nostdlib", "-unsafe", "-target:library", "-refonly"]
    flags += ["-d:NET,NETCOREAPP,NET8_0_OR_GREATER", *(f"-r:{r}" for r in references.glob("*.dll"))]
    for side, root in {"old": old.root, "new": ROOT}.items():
        (tmp_path / side).mkdir()
        top = root / "bindings/csharp/ClusterGossip"
        sources = [each for each in top.rglob("*.cs") if "buildTransitive" not in each.parts]
        out = f"-out:{tmp_path}/{side}/ClusterGossip.dll"
        run(DOTNET, "exec", folder / "Roslyn/bincore/csc.dll", *flags, out, *sources)
    task = "Microsoft.DotNet.ApiCompat.Task"
    [assembly] = folder.glob(f"Sdks/Microsoft.NET.Sdk/tools/net*.*/{task}.dll")
    (tmp_path / "compare.proj").write_text(f"""
        <Project>
          <UsingTask TaskName="{task}.ValidateAssembliesTask" AssemblyFile="{assembly}" />
          <Target Name="Compare">
            <ValidateAssembliesTask RoslynAssembliesPath="{folder}/Roslyn/bincore"
              LeftAssemblies="old/ClusterGossip.dll" LeftAssembliesReferences="{references}"
              RightAssemblies="new/ClusterGossip.dll" RightAssembliesReferences="{references}"
              EnableRuleCannotChangeParameterName="true" />
          </Target>
        </Project>
    """)
    run(DOTNET, "msbuild", "-nologo", "-nodeReuse:false", "compare.proj", cwd=tmp_path)
