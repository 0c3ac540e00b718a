using System;

namespace ClusterGossip
{
    /// <summary>An error that the library returned.</summary>
    /// <remarks>
    /// Derived classes stand for statuses that programs often handle separately. After
    /// <see cref="Node.Dispose()"/>, calls throw <see cref="ObjectDisposedException"/> instead. Its
    /// inner exception is a <see cref="GossipException"/> with <see cref="GossipStatus.Closed"/>.
    /// </remarks>
    public class GossipException : Exception
    {
        private readonly StatusInfo info;

        internal GossipException(StatusInfo info, string message, Exception? inner = null)
            : base(message + " (" + info.Name + ")", inner)
        {
            this.info = info;
        }

        /// <summary>
        /// The status. Newer libraries may return numbers that this enumeration does not name.
        /// </summary>
        public GossipStatus Status => info.Status;

        /// <summary>
        /// The name of the status in the C header, for example <c>GOSSIP_ERR_TIMEOUT</c>.
        /// </summary>
        public string Name => info.Name;

        /// <summary>
        /// Whether the same call may succeed later without a change by the caller.
        /// </summary>
        public bool CanRetry => info.CanRetry;

        /// <summary>
        /// Makes the exception that a node throws for a status, for a fake. Loads the native
        /// library, which describes the statuses.
        /// </summary>
        /// <param name="status">The status of an error.</param>
        /// <param name="message">The message; null for the status's own text.</param>
        /// <returns>
        /// A <see cref="GossipException"/> of the status's class. For
        /// <see cref="GossipStatus.Closed"/>, an <see cref="ObjectDisposedException"/>.
        /// </returns>
        public static Exception Create(GossipStatus status, string? message = null)
        {
            if (status == GossipStatus.Ok)
            {
                throw new ArgumentException("the status Ok is not an error", nameof(status));
            }
            GossipLibrary.Load();
            return Interop.Errors.Make(status, message);
        }
    }

    /// <summary>The timeout passed first.</summary>
    public sealed class GossipTimeoutException : GossipException
    {
        internal GossipTimeoutException(StatusInfo info, string message)
            : base(info, message)
        {
        }
    }

    /// <summary>No entry or object has this name.</summary>
    public sealed class GossipNotFoundException : GossipException
    {
        internal GossipNotFoundException(StatusInfo info, string message)
            : base(info, message)
        {
        }
    }

    /// <summary>
    /// The key is not 1 to 255 bytes of UTF-8, or is reserved because it begins with
    /// <c>cluster:</c>.
    /// </summary>
    public sealed class GossipKeyException : GossipException
    {
        internal GossipKeyException(StatusInfo info, string message)
            : base(info, message)
        {
        }
    }

    /// <summary>
    /// The setting does not exist, the value does not fit it, or it cannot change while the node is
    /// open.
    /// </summary>
    public sealed class GossipSettingException : GossipException
    {
        internal GossipSettingException(StatusInfo info, string message)
            : base(info, message)
        {
        }
    }

    /// <summary>
    /// The value, or the node's state with it, would exceed a limit. The message has the limit and
    /// the size.
    /// </summary>
    public sealed class GossipLimitException : GossipException
    {
        internal GossipLimitException(StatusInfo info, string message)
            : base(info, message)
        {
        }
    }

    /// <summary>
    /// The address could not be bound, or no address was found at which other members reach this
    /// node.
    /// </summary>
    public sealed class GossipAddressException : GossipException
    {
        internal GossipAddressException(StatusInfo info, string message)
            : base(info, message)
        {
        }
    }

    /// <summary>
    /// The native library was not found, is another library, or has another ABI version.
    /// </summary>
    public sealed class GossipLibraryException : DllNotFoundException
    {
        internal GossipLibraryException(string message, Exception? inner)
            : base(message, inner)
        {
        }
    }
}
