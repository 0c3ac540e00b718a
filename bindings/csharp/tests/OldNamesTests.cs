using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Linq;
using ClusterGossip.OldNames;

namespace ClusterGossip.Tests
{
    /// <summary>
    /// Tests the project property ClusterGossipOldNames with the SDK. test-dotnet.sh tests it with
    /// the package and with a project reference, which takes longer.
    /// </summary>
    public sealed class OldNamesTests : Fixture
    {
        private readonly string folder = NewFolder();

        public void OldNamesComeWithTheProperty()
        {
            string binding = Path.Combine(Root, "bindings", "csharp");
            File.WriteAllText(Path.Combine(folder, "shop.csproj"), $@"
                <Project Sdk='Microsoft.NET.Sdk'>
                  <Import Project='{binding}/ClusterGossip/buildTransitive/ClusterGossip.props' />
                  <PropertyGroup>
                    <OutputType>Exe</OutputType>
                    <TargetFramework>net$(BundledNETCoreAppTargetFrameworkVersion)</TargetFramework>
                    <UseAppHost>false</UseAppHost>
                    <EnableNETAnalyzers>false</EnableNETAnalyzers>
                  </PropertyGroup>
                  <ItemGroup>
                    <Compile Include='{binding}/tests-old-names/Program.cs' />
                    <Reference Include='{typeof(Node).Assembly.Location}' />
                  </ItemGroup>
                </Project>");
            Check.Contains("\"Using\": []", Dotnet("msbuild -getItem:Using"));
            Dotnet("build --disable-build-servers --output out -p:ClusterGossipOldNames=true");
            Check.Equal("till has 3 orders" + Environment.NewLine, Dotnet("out/shop.dll"));
        }

        public void LinqReadsChanges()
        {
            static bool IsB(Change change) => change.Key == "b";
            static bool IsNotB(Change change) => !IsB(change);
            static string Keys(IEnumerable<Change> all) =>
                string.Concat(all.Select(change => change.Key));

            Check.Equal("a", Abc().First().Key);
            Check.Equal("b", Abc().First(IsB).Key);
            Check.Equal("a", Abc().FirstOrDefault().Key);
            Check.True(Abc().FirstOrDefault(change => false) == null, "none is found");
            Check.True(Abc().Any() && Abc().Any(IsB) && !Abc().Any(change => false), "Any");
            Check.Equal(3, Abc().Count());
            Check.Equal(2, Abc().Count(IsNotB));
            Check.Equal("ac", Keys(Abc().Where(IsNotB)));
            Check.Equal("abc", string.Concat(from change in Abc() select change.Key));
            Check.Equal("ab", Keys(Abc().Take(2)));
            Check.Equal("a", Keys(Abc().TakeWhile(IsNotB)));
            Check.Equal("c", Keys(Abc().Skip(2)));
            Check.Equal("bc", Keys(Abc().SkipWhile(IsNotB)));
            Check.Equal("abc", Keys(Abc().ToList()));
            Check.Equal("abc", Keys(Abc().ToArray()));

            Changes twice = Abc();
            Check.Equal("ab", twice.First().Key + twice.First().Key);
        }

        /// <summary>The changes of the keys a, b and c, and then the end.</summary>
        private Changes Abc()
        {
            using Node node = Open();
            Changes changes = node.Changes();
            foreach (string key in new[] { "a", "b", "c" })
            {
                node.Set(key, 1);
            }
            return changes;
        }

        private string Dotnet(string arguments)
        {
            var start = new ProcessStartInfo(
                Path.Combine(Root, "tools", "dotnet.sh"), arguments)
            {
                UseShellExecute = false,
                RedirectStandardOutput = true,
                WorkingDirectory = folder,
            };
            using Process process = Process.Start(start);
            string output = process.StandardOutput.ReadToEnd();
            process.WaitForExit();
            Check.Equal(0, process.ExitCode, output);
            return output;
        }
    }
}
