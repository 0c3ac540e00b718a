namespace ClusterGossip.SignalR;

/// <summary>Receives what happens on a hub's backplane. No method may block.</summary>
internal interface IBackplaneHandler
{
    /// <summary>Returns whether the addressed connection is on this server.</summary>
    bool Handle(Envelope envelope, string sender);

    /// <summary>Messages from a server were lost, or from any server if it is null.</summary>
    void OnGap(string? sender);

    /// <summary>A server has exited, or is no longer awaited.</summary>
    void OnDeparture(string server);
}
