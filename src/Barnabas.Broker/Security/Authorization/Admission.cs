using Barnabas.Messages;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>The result of authorizing a request, from which any unauthorized parts have been removed. Immutable.</summary>
/// <param name="Refusal">The response if the whole request is denied; null if the request proceeds.</param>
/// <param name="Amend">Adds errors for the removed parts to the response, and removes what the principal may not see; may be null. Any
/// thread may call it.</param>
internal readonly record struct Admission(IMessage? Refusal, Action<IMessage>? Amend)
{
    /// <summary>The request proceeds, and its response is unchanged.</summary>
    public static readonly Admission Whole;

    /// <summary>Denies the whole request with the given response.</summary>
    public static Admission Refused(IMessage answer) => new(answer, null);

    /// <summary>Lets the request proceed, and modifies its response.</summary>
    public static Admission With<TResponse>(Action<TResponse> amend)
        where TResponse : IMessage => new(null, answer => amend((TResponse)answer));
}
