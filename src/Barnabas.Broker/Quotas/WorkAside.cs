using Barnabas.Base.Loops;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Quotas;

namespace Barnabas.Broker.Quotas;

/// <summary>
/// Work for a request on the background pool, from its making until it is disposed: that time counts against <c>request_percentage</c> as that of the
/// handler does. To be disposed before the request completes, so that the reply tells the wait. Owned by the thread that works.
/// </summary>
internal readonly ref struct WorkAside
{
    private readonly QuotaAccount? _account;
    private readonly Loop _loop;
    private readonly long _fromUs;

    public WorkAside(Request request)
    {
        (_account, _loop) = (request.Allowance?.RequestTime, request.Loop);
        _fromUs = _account is null ? 0 : _loop.MeasureUs();
    }

    public void Dispose()
    {
        if (_account is not null)
        {
            var nowUs = _loop.MeasureUs();
            _account.Take(nowUs - _fromUs, nowUs);
        }
    }
}
