using System;
using System.Collections.Generic;
using System.Collections.ObjectModel;
using System.Runtime.CompilerServices;

namespace ClusterGossip.Interop
{
    /// <summary>Converts statuses of the library to exceptions.</summary>
    internal static unsafe class Errors
    {
        private static IReadOnlyList<StatusInfo>? table;

        /// <summary>All statuses of the library, read once.</summary>
        internal static IReadOnlyList<StatusInfo> Table
        {
            get
            {
                if (table == null)
                {
                    GossipLibrary.Load();
                    table = Read();
                }
                return table;
            }
        }

        /// <summary>Describes a status, also if it is not in the table.</summary>
        internal static StatusInfo Info(int status)
        {
            return new StatusInfo(
                (GossipStatus)status,
                Utf8.FromC(Native.gossip_status_name(status)),
                Utf8.FromC(Native.gossip_status_text(status)),
                Native.gossip_status_can_retry(status) != 0);
        }

        [MethodImpl(MethodImplOptions.NoInlining)]
        private static ReadOnlyCollection<StatusInfo> Read()
        {
            uint count = (uint)Native.gossip_status_count();
            List<StatusInfo> rows = new List<StatusInfo>();
            for (uint index = 0; index < count; index++)
            {
                rows.Add(Info(Native.gossip_status_at((UIntPtr)index)));
            }
            return rows.AsReadOnly();
        }

        /// <summary>Throws if the call that this thread has just made has failed.</summary>
        internal static void Check(int status)
        {
            if (status != 0)
            {
                throw LastError(status);
            }
        }

        [MethodImpl(MethodImplOptions.NoInlining)]
        private static Exception LastError(int status)
        {
            ProcessEnd.Await(status);
            return Make(status, Utf8.FromC(Native.gossip_last_error(status)));
        }

        internal static Exception WrongType(string message, Exception? inner) =>
            new GossipException(Info((int)GossipStatus.WrongType), message, inner);

        internal static Exception Make(GossipStatus status, string? message) =>
            Make((int)status, message);

        /// <summary>
        /// Makes the exception for a status. Without a message, it gets the status's own text.
        /// </summary>
        internal static Exception Make(int status, string? message)
        {
            StatusInfo info = Info(status);
            string words = message == null || message.Length == 0 ? info.Text : message;
            switch ((GossipStatus)status)
            {
                case GossipStatus.Closed:
                    // .NET programs expect this type for a closed object. The inner exception has
                    // the status.
                    GossipException inner = new GossipException(info, words);
                    return new ObjectDisposedException(inner.Message, inner);
                case GossipStatus.Timeout:
                    return new GossipTimeoutException(info, words);
                case GossipStatus.NotFound:
                    return new GossipNotFoundException(info, words);
                case GossipStatus.InvalidKey:
                case GossipStatus.ReservedKey:
                    return new GossipKeyException(info, words);
                case GossipStatus.UnknownSetting:
                case GossipStatus.BadSetting:
                case GossipStatus.NotLive:
                    return new GossipSettingException(info, words);
                case GossipStatus.ValueTooLarge:
                case GossipStatus.Limit:
                    return new GossipLimitException(info, words);
                case GossipStatus.Bind:
                case GossipStatus.Advertise:
                    return new GossipAddressException(info, words);
                default:
                    return new GossipException(info, words);
            }
        }
    }
}
