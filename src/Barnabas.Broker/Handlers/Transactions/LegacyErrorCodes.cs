using Barnabas.Base;

namespace Barnabas.Broker.Handlers.Transactions;

/// <summary>Maps error codes for request versions that predate PRODUCER_FENCED. Stateless.</summary>
internal static class LegacyErrorCodes
{
    /// <summary>Returns the error code that the client understands.</summary>
    public static ErrorCode Map(ErrorCode error, bool supportsProducerFenced) =>
        error == ErrorCode.ProducerFenced && !supportsProducerFenced ? ErrorCode.InvalidProducerEpoch : error;
}
