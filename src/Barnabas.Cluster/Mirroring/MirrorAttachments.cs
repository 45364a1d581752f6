using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Cluster.Mirroring;

/// <summary>Gives access to what mirroring attaches to a log's configuration and to a replica. Stateless.</summary>
public static class MirrorAttachments
{
    extension(LogConfig config)
    {
        /// <summary>The settings of a topic that is or was a mirror topic, or null for any other topic.</summary>
        public MirrorTopicSettings? Mirror => config.FindSettings<MirrorTopicSettings>();

        /// <summary>Adds the settings, and what they require of the log.</summary>
        public LogConfig WithMirror(MirrorTopicSettings settings) =>
            config with
            {
                FeatureSettings = config.FeatureSettings.Add(settings),
                ProducerResetOffsets = settings.PromotedEnds,
            };
    }

    extension(Replica replica)
    {
        /// <summary>The replica's extension, or null unless the topic is or was a mirror topic. Thread-safe.</summary>
        public MirrorLeader? Mirror => replica.Extensions.Find<MirrorLeader>();
    }
}
