using Barnabas.Base;

namespace Barnabas.Broker.Handlers.Transactions;

/// <summary>Maps error codes for request versions that predate PRODUCER_FENCED. Stateless.</summary>
internal static class OldCodes
{
    /// <summary>Returns the error code that the client understands.</summary>
    public static ErrorCode Of(ErrorCode error, bool knowsProducerFenced) =>
        error == ErrorCode.ProducerFenced && !knowsProducerFenced ? ErrorCode.InvalidProducerEpoch : error;
}
