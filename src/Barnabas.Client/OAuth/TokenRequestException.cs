namespace Barnabas.Client.OAuth;

/// <summary>The token endpoint returned no token.</summary>
internal sealed class TokenRequestException(string message, bool isTransient) : IOException(message)
{
    /// <summary>Whether the provider is unavailable, as opposed to having rejected the request.</summary>
    public bool IsTransient => isTransient;
}
