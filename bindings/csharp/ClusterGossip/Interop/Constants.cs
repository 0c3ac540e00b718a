namespace ClusterGossip.Interop
{
    /// <summary>Constants of the binding. Those of the C header are in <c>Native.cs</c>.</summary>
    internal static partial class Constants
    {
        /// <summary>
        /// Maximum wait in a native call in milliseconds. Longer waits would delay the exit of the
        /// process on Mono.
        /// </summary>
        internal const int SliceMs = 100;

        /// <summary>
        /// Maximum time in milliseconds for which the exit of the process waits for a thread of the
        /// binding. Only a running handler uses it up.
        /// </summary>
        internal const int ExitMs = 200;

        /// <summary>
        /// Maximum time in milliseconds for which a node that has left stays readable for a running
        /// handler: the default of leave_timeout.
        /// </summary>
        internal const int LastHandlerMs = 1000;

        /// <summary>
        /// Time in milliseconds within which the runtime stops the other threads at exit. Long,
        /// because other exit handlers come first.
        /// </summary>
        internal const int StopMs = 10000;

        /// <summary>
        /// Maximum number of events in a batch. Larger batches save calls, smaller ones deliver
        /// sooner.
        /// </summary>
        internal const int Batch = 256;
    }
}
