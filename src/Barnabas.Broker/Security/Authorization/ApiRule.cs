using Barnabas.Messages;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>The authorization requirements of one API. Immutable.</summary>
internal sealed class ApiRule
{
    private readonly Func<Permissions, IMessage, short, RequestAuthorization> _authorize;

    private ApiRule(Func<Permissions, IMessage, short, RequestAuthorization> authorize) => _authorize = authorize;

    /// <summary>The rule for an API that needs no permission.</summary>
    public static ApiRule Unrestricted { get; } = new((_, _, _) => RequestAuthorization.Allowed);

    /// <summary>Whether the controller authorizes the request, using the principal that the broker forwards.</summary>
    public bool IsEvaluatedByController { get; private init; }

    /// <summary>Creates a rule that inspects a request and removes its unauthorized parts.</summary>
    public static ApiRule Create<TRequest>(Func<Permissions, TRequest, RequestAuthorization> authorize)
        where TRequest : IMessage => new((permissions, request, _) => authorize(permissions, (TRequest)request));

    /// <summary>Creates a rule that depends on the request's version.</summary>
    public static ApiRule Create<TRequest>(Func<Permissions, TRequest, short, RequestAuthorization> authorize)
        where TRequest : IMessage => new((permissions, request, version) => authorize(permissions, (TRequest)request, version));

    /// <summary>Creates a rule that the controller evaluates.</summary>
    public static ApiRule CreateForController<TRequest>(Func<Permissions, TRequest, RequestAuthorization> authorize)
        where TRequest : IMessage =>
        new((permissions, request, _) => authorize(permissions, (TRequest)request)) { IsEvaluatedByController = true };

    /// <summary>Authorizes a request.</summary>
    public RequestAuthorization Authorize(Permissions permissions, IMessage request, short version) =>
        _authorize(permissions, request, version);
}
