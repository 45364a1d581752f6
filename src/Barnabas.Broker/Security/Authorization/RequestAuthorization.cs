using Barnabas.Messages;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>The result of authorizing a request, from which any unauthorized parts have been removed. Immutable.</summary>
/// <param name="ErrorResponse">The response if the whole request is denied; null if the request proceeds.</param>
/// <param name="Amend">Adds errors for the removed parts to the response, and removes what the principal may not see; may be null. Any
/// thread may call it.</param>
internal readonly record struct RequestAuthorization(IMessage? ErrorResponse, Action<IMessage>? Amend)
{
    /// <summary>The request proceeds, and its response is unchanged.</summary>
    public static readonly RequestAuthorization Allowed;

    /// <summary>Denies the whole request with the given response.</summary>
    public static RequestAuthorization Denied(IMessage response) => new(response, null);

    /// <summary>Lets the request proceed, and modifies its response.</summary>
    public static RequestAuthorization WithAmendment<TResponse>(Action<TResponse> amend)
        where TResponse : IMessage => new(null, response => amend((TResponse)response));
}
