using System;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;

namespace ClusterGossip.Tests
{
    /// <summary>Tests that the program in the README of ClusterGossip.Protobuf works.</summary>
    public sealed class ProtobufReadmeTests
    {
        private readonly string here = AppContext.BaseDirectory, folder = Fixture.NewFolder();

        public void ProgramRunsAsItStands()
        {
            string readme = File.ReadAllText(
                Path.Combine(Fixture.Root, "bindings/csharp/ClusterGossip.Protobuf/README.md"));
            string source = Path.Combine(folder, "readme.cs");
            string program = Path.Combine(folder, "readme.exe");
            File.WriteAllText(source, Regex.Match(readme, "```csharp\n(.*?)```",
                RegexOptions.Singleline).Groups[1].Value);
            foreach (string name in
                new[] { "ClusterGossip.dll", "ClusterGossip.Protobuf.dll", "Google.Protobuf.dll" })
            {
                File.Copy(Path.Combine(here, name), Path.Combine(folder, name));
            }
            File.Copy(Path.Combine(here, "ClusterGossip.ProtoActor.Tests.runtimeconfig.json"),
                Path.Combine(folder, "readme.runtimeconfig.json"));
            string compiler = Directory.GetDirectories(Path.Combine(Dotnet("--root").Trim(), "sdk"))
                .Select(sdk => Path.Combine(sdk, "Roslyn/bincore/csc.dll")).First(File.Exists);
            string runtime = Path.GetDirectoryName(typeof(object).Assembly.Location);
            var references = Directory.GetFiles(runtime, "System*.dll")
                .Concat(Directory.GetFiles(folder, "*.dll")).Select(file => "-r:" + file);
            Dotnet(new[] { "exec", compiler, "-nullable:enable", "-warnaserror", "-out:" + program }
                .Concat(references).Append(source).ToArray());
            Check.Equal("a member has 5 s\nit has changed to 5 s\nthe journal has 7 s\n",
                Dotnet(program));
        }

        private static string Dotnet(params string[] arguments)
        {
            using Process process = Process.Start(
                new ProcessStartInfo(Path.Combine(Fixture.Root, "tools", "dotnet.sh"), arguments)
                {
                    RedirectStandardOutput = true,
                });
            string output = process.StandardOutput.ReadToEnd();
            process.WaitForExit();
            Check.Equal(0, process.ExitCode, output);
            return output;
        }
    }
}
