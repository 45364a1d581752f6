using Barnabas.Broker.Config.Security;

namespace Barnabas.Broker.Platform.Sockets;

/// <summary>A request for a document. Immutable.</summary>
/// <param name="Url">The URL of a server or file.</param>
internal sealed record WebDocumentRequest(Uri Url)
{
    /// <summary>The trusted CA certificates, or null for the system's.</summary>
    public TruststoreFile? TrustedCas { get; init; }

    /// <summary>The URL-encoded form to post, or null for a GET request.</summary>
    public string? Form { get; init; }

    /// <summary>The Basic authentication credentials (RFC 7617) as <c>name:password</c>, or null.</summary>
    public string? Credentials { get; init; }

    /// <summary>The request timeout.</summary>
    public long TimeoutMs { get; init; } = 10_000;
}
