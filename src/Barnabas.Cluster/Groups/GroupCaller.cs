namespace Barnabas.Cluster.Groups;

/// <summary>The client that sent a group request. Immutable.</summary>
/// <param name="ClientId">The client ID, or an empty string.</param>
/// <param name="ClientHost">The client's address with a leading slash, as Java formats it.</param>
/// <param name="Version">The request's API version.</param>
public sealed record GroupCaller(string ClientId, string ClientHost, short Version)
{
    /// <summary>Returns whether the client may describe a topic that a pattern matches. Null without an authorizer. Thread-safe.</summary>
    public Func<string, bool>? CanDescribe { get; init; }
}
