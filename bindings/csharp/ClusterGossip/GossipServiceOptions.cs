using System;
using System.Threading;
using System.Threading.Tasks;

namespace ClusterGossip
{
    /// <summary>Options of <see cref="Node.RegisterService"/>.</summary>
    public sealed class GossipServiceOptions
    {
        /// <summary>
        /// The health check, which runs on the thread pool every 2 s. It fails if it returns false,
        /// throws, or takes more than 5 s, which cancels its token. The endpoint is withdrawn while
        /// no call has succeeded for 10 s, but never for a single failure.
        /// </summary>
        public Func<CancellationToken, Task<bool>>? Check { get; set; }

        /// <summary>
        /// Whether the endpoint must accept a connection before it is published. True by default;
        /// set it to false behind NAT.
        /// </summary>
        public bool Probe { get; set; } = true;
    }
}
