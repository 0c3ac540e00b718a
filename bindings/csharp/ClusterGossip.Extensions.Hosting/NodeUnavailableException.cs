using System;

namespace ClusterGossip.Extensions.Hosting
{
    /// <summary>The node is disabled or faked, and nothing implements a needed interface.</summary>
    internal sealed class NodeUnavailableException : InvalidOperationException
    {
        internal NodeUnavailableException(string message)
            : base(message)
        {
        }
    }
}
