namespace ClusterGossip
{
    /// <summary>One member's outcome in <see cref="Node.RequestAllAsync"/>.</summary>
    public sealed class Reply
    {
        private readonly Change outcome;

        internal Reply(Change outcome) => this.outcome = outcome;

        /// <summary>The ID of the member that was asked.</summary>
        public string Member => outcome.Member;

        /// <summary>Whether the member replied, failed or stayed silent.</summary>
        public ReplyStatus Status => (ReplyStatus)outcome.Code;

        /// <summary>The reply's value, or null if the status is not Ok.</summary>
        public Entry? Entry => Status == ReplyStatus.Ok ? outcome.Entry : null;

        /// <summary>Why there is no value.</summary>
        public string Reason => outcome.Text;
    }
}
