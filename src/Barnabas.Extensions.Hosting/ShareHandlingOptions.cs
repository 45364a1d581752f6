using Barnabas.Client;

namespace Barnabas.Extensions.Hosting;

/// <summary>
/// The options of a hosted share consumer. Retries, their back-off and the dead-letter topic are configurations of the group, because the
/// broker redelivers the records.
/// </summary>
public sealed class ShareHandlingOptions
{
    internal ShareHandlingOptions(ShareConsumerOptions consumer) => Consumer = consumer;

    /// <summary>
    /// The options of the underlying consumer, initialized from configuration. The handler's result acknowledges each record, regardless of
    /// <c>share.acknowledgement.mode</c>.
    /// </summary>
    public ShareConsumerOptions Consumer { get; }

    /// <summary>The maximum number of records that are handled concurrently. Must be at least 1. The default is 16.</summary>
    public int Concurrency { get; set; } = 16;
}
