using Barnabas.Messages;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>The authorization requirements of one API. Immutable.</summary>
internal sealed class ApiRule
{
    private readonly Func<Permissions, IMessage, short, Admission> _judge;

    private ApiRule(Func<Permissions, IMessage, short, Admission> judge) => _judge = judge;

    /// <summary>The rule for an API that needs no permission.</summary>
    public static ApiRule Free { get; } = new((_, _, _) => Admission.Whole);

    /// <summary>Whether the controller authorizes the request, using the principal that the broker forwards.</summary>
    public bool IsOfController { get; private init; }

    /// <summary>Creates a rule that inspects a request and removes its unauthorized parts.</summary>
    public static ApiRule Of<TRequest>(Func<Permissions, TRequest, Admission> judge)
        where TRequest : IMessage => new((who, asked, _) => judge(who, (TRequest)asked));

    /// <summary>Creates a rule that depends on the request's version.</summary>
    public static ApiRule Of<TRequest>(Func<Permissions, TRequest, short, Admission> judge)
        where TRequest : IMessage => new((who, asked, version) => judge(who, (TRequest)asked, version));

    /// <summary>Creates a rule that the controller evaluates.</summary>
    public static ApiRule OfController<TRequest>(Func<Permissions, TRequest, Admission> judge)
        where TRequest : IMessage => new((who, asked, _) => judge(who, (TRequest)asked)) { IsOfController = true };

    /// <summary>Authorizes a request.</summary>
    public Admission Judge(Permissions who, IMessage asked, short version) => _judge(who, asked, version);
}
