using Barnabas.Broker.Network;
using Barnabas.Messages;

namespace Barnabas.Tests.Broker.Network;

/// <summary>A handler that runs a delegate. Stateless.</summary>
internal sealed class DelegateHandler(ApiKey key, Action<Request> handle) : IRequestHandler
{
    public ApiKey Key => key;

    public void Handle(Request request) => handle(request);
}
