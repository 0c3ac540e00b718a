"""Facts about the public names of the C# packages, which ListNames.cs reads with the compiler."""

import hashlib
import json
import re
import tempfile
from pathlib import Path

from checkout import REPOSITORY, ROOT, run

DOTNET = REPOSITORY / "tools/dotnet.sh"


def by_version(paths):
    return sorted(paths, key=lambda path: [int(each) for each in re.findall(r"\d+", str(path))])


def sdk():
    """Returns the folder of the SDK, and that of the oldest reference assemblies."""
    home = Path(run(DOTNET, "--root").strip())
    references = home.glob("packs/Microsoft.NETCore.App.Ref/*/ref/net*")
    return by_version(home.glob("sdk/*/Roslyn"))[-1].parent, by_version(references)[0]


def facts():
    folder, references = sdk()
    roslyn = folder / "Roslyn/bincore"
    runtime = by_version(folder.parent.parent.glob("shared/Microsoft.NETCore.App/*"))[-1]
    compiler = [roslyn / "Microsoft.CodeAnalysis.dll", roslyn / "Microsoft.CodeAnalysis.CSharp.dll"]
    parts = (
        "Private.CoreLib",
        "Runtime",
        "Console",
        "Linq",
        "Collections",
        "Collections.Immutable",
    )
    uses = [*compiler, *(runtime / f"System.{name}.dll" for name in parts)]
    with tempfile.TemporaryDirectory() as temporary:
        lister = Path(temporary, "ListNames.dll")
        flags = ["-nologo", "-noconfig", "-nostdlib", f"-out:{lister}", *(f"-r:{u}" for u in uses)]
        run(DOTNET, "exec", roslyn / "csc.dll", *flags, Path(__file__).with_name("ListNames.cs"))
        for each in compiler:
            lister.with_name(each.name).symlink_to(each)
        framework = {"name": "Microsoft.NETCore.App", "version": runtime.name}
        settings = {"runtimeOptions": {"framework": framework}}
        lister.with_suffix(".runtimeconfig.json").write_text(json.dumps(settings))
        sources = ROOT / "bindings/csharp"
        yield from run(DOTNET, "exec", lister, sources, references).splitlines()
    # Programs find an assembly by its strong name.
    key = hashlib.sha256((sources / "ClusterGossip.snk").read_bytes()).hexdigest()
    yield f"the key of the strong name has SHA-256 {key}"
