using System;
using System.Collections.Generic;

namespace ClusterGossip.Extensions.Hosting
{
    /// <summary>Detects that shared values change while this thread binds options.</summary>
    internal sealed class OptionsCreation : IDisposable
    {
        [ThreadStatic]
        private static OptionsCreation? current;

        private readonly OptionsCreation? outer = current;
        private readonly Dictionary<SharedConfiguration, SharedLayer> firstRead =
            new Dictionary<SharedConfiguration, SharedLayer>();

        internal static OptionsCreation? Current => current;

        /// <summary>Whether the thread has read two versions of one source.</summary>
        internal bool IsTorn { get; private set; }

        public void Dispose() => current = outer;

        internal static OptionsCreation Begin() => current = new OptionsCreation();

        internal void RecordRead(SharedConfiguration source, SharedLayer layer)
        {
            firstRead.TryAdd(source, layer);
            IsTorn |= firstRead[source] != layer;
            outer?.RecordRead(source, layer);
        }
    }
}
