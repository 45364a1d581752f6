using Barnabas.Base;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Shares.Delivery;

namespace Barnabas.Cluster.Shares.Sessions;

/// <summary>One partition of a share request or of its response. Owned by its <see cref="ShareCall"/>.</summary>
public sealed class ShareCallPart(ShareCall call, Uuid topicId, int partition)
{
    public Uuid TopicId => topicId;

    public int Partition => partition;

    /// <summary>The acknowledgements in offset order; null if the request has none for this partition.</summary>
    public List<AcknowledgedRange>? Acknowledgements { get; set; }

    /// <summary>The result of the acknowledgements. It is set beforehand if they are invalid.</summary>
    public ShareError AcknowledgeError { get; set; }

    public ShareError FetchError { get; internal set; }

    /// <summary>The acquired records; null if there are none.</summary>
    public Acquisition? Acquisition { get; internal set; }

    /// <summary>The replica that the records come from.</summary>
    public Replica? Replica { get; internal set; }

    internal void CompleteAcknowledgement(ShareError error)
    {
        AcknowledgeError = error;
        call.OnStepCompleted();
    }
}
