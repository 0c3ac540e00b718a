namespace ClusterGossip
{
    /// <summary>One member's outcome in <see cref="Node.RequestAllAsync"/>.</summary>
    public sealed class Reply
    {
        /// <summary>Makes an outcome for a fake <see cref="IMessages"/>.</summary>
        public Reply(string member, ReplyStatus status, Entry? entry = null, string reason = "")
        {
            Member = member;
            Status = status;
            Entry = status == ReplyStatus.Ok ? entry : null;
            Reason = reason;
        }

        internal Reply(Change outcome)
            : this(outcome.Member, (ReplyStatus)outcome.Code, outcome.Entry, outcome.Text)
        {
        }

        /// <summary>The ID of the member that was asked.</summary>
        public string Member { get; }

        /// <summary>Whether the member replied, failed or stayed silent.</summary>
        public ReplyStatus Status { get; }

        /// <summary>The reply's value, or null if the status is not Ok.</summary>
        public Entry? Entry { get; }

        /// <summary>Why there is no value.</summary>
        public string Reason { get; }
    }
}
