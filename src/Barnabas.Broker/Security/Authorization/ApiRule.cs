using Barnabas.Messages;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>What one API asks for. Immutable.</summary>
internal sealed class ApiRule
{
    private readonly Func<Permissions, IMessage, short, Admission> _judge;

    private ApiRule(Func<Permissions, IMessage, short, Admission> judge) => _judge = judge;

    /// <summary>For what everybody may ask.</summary>
    public static ApiRule Free { get; } = new((_, _, _) => Admission.Whole);

    /// <summary>True for what the controller decides, and judges by the name that the broker passes on.</summary>
    public bool IsOfController { get; private init; }

    /// <summary>A rule that looks at the request, and takes out of it what its sender may not ask for.</summary>
    public static ApiRule Of<TRequest>(Func<Permissions, TRequest, Admission> judge)
        where TRequest : IMessage => new((who, asked, _) => judge(who, (TRequest)asked));

    /// <summary>As the other, where the version matters.</summary>
    public static ApiRule Of<TRequest>(Func<Permissions, TRequest, short, Admission> judge)
        where TRequest : IMessage => new((who, asked, version) => judge(who, (TRequest)asked, version));

    /// <summary>As <see cref="Of{TRequest}(Func{Permissions, TRequest, Admission})"/>, for what the controller decides.</summary>
    public static ApiRule OfController<TRequest>(Func<Permissions, TRequest, Admission> judge)
        where TRequest : IMessage => new((who, asked, _) => judge(who, (TRequest)asked)) { IsOfController = true };

    /// <summary>Judges a request.</summary>
    public Admission Judge(Permissions who, IMessage asked, short version) => _judge(who, asked, version);
}
