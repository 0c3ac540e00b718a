using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Runtime.InteropServices;

namespace ClusterGossip.Tests
{
    /// <summary>A web service in its own process.</summary>
    internal sealed class WebProcess : IDisposable
    {
        private const int Sigterm = 15;

        private readonly ConcurrentQueue<string> lines = new ConcurrentQueue<string>();
        private readonly Process process;

        internal WebProcess(string program, IEnumerable<string> arguments)
        {
            process = Process.Start(new ProcessStartInfo(
                Environment.ProcessPath, arguments.Prepend(PathOf(program)))
            {
                RedirectStandardOutput = true,
                RedirectStandardError = true,
                WorkingDirectory = Fixture.NewFolder(),
            });
            process.OutputDataReceived += (_, line) => lines.Enqueue(line.Data ?? "");
            process.ErrorDataReceived += (_, line) => lines.Enqueue(line.Data ?? "");
            process.BeginOutputReadLine();
            process.BeginErrorReadLine();
        }

        internal string Url
        {
            get
            {
                Await("Application started");
                return Await("Now listening on: ").Split(' ')[^1];
            }
        }

        internal string Output => string.Join('\n', lines);

        internal static string PathOf(string program) =>
            Path.Combine(AppContext.BaseDirectory, program + ".exe");

        /// <summary>Waits for a line of the output, and returns it.</summary>
        internal string Await(string part)
        {
            bool Has(string line) => line.Contains(part, StringComparison.Ordinal);
            Fixture.Until("the output has " + part, () => lines.Any(Has) || process.HasExited);
            if (process.HasExited)
            {
                process.WaitForExit();
            }
            return lines.FirstOrDefault(Has) ?? throw new CheckException(part + "? " + Output);
        }

        internal void Terminate() => Check.Equal(0, Kill(process.Id, Sigterm), "kill");

        internal void AwaitSuccess()
        {
            Check.True(process.WaitForExit(Fixture.Patience), "the process ends: " + Output);
            process.WaitForExit();
            Check.Equal(0, process.ExitCode, Output + "\nexit status");
        }

        public void Dispose()
        {
            process.Kill();
            process.WaitForExit();
            process.Dispose();
        }

        [DllImport("libc", EntryPoint = "kill")]
        private static extern int Kill(int process, int signal);
    }
}
