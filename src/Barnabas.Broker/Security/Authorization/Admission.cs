using Barnabas.Messages;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>What becomes of a request by the rights of who sent it. Parts that he may not ask for are no longer in it. Immutable.</summary>
/// <param name="Refusal">The answer where nothing is left to be done; null where the request goes on.</param>
/// <param name="Amend">Puts into the answer what was taken out of the request, and takes out what he may not see; null for nothing. Any thread.</param>
internal readonly record struct Admission(IMessage? Refusal, Action<IMessage>? Amend)
{
    /// <summary>The request goes on as it is, and so does its answer.</summary>
    public static readonly Admission Whole;

    /// <summary>The request ends here.</summary>
    public static Admission Refused(IMessage answer) => new(answer, null);

    /// <summary>The request goes on, and its answer is changed.</summary>
    public static Admission With<TResponse>(Action<TResponse> amend)
        where TResponse : IMessage => new(null, answer => amend((TResponse)answer));
}
