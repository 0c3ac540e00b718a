using System;
using System.IO;

namespace ClusterGossip.Tests
{
    /// <summary>Captures <see cref="Console.Error"/> until it is disposed of.</summary>
    internal sealed class StandardError : IDisposable
    {
        private readonly TextWriter original = Console.Error;
        private readonly StringWriter captured = new();
        private readonly TextWriter synchronized;

        internal StandardError() =>
            Console.SetError(synchronized = TextWriter.Synchronized(captured));

        internal string Text
        {
            get
            {
                // A synchronized writer locks itself for each write.
                lock (synchronized)
                {
                    return captured.ToString();
                }
            }
        }

        public void Dispose()
        {
            Console.SetError(original);
            captured.Dispose();
        }
    }
}
