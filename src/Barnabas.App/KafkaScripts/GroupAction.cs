using Barnabas.Client;

namespace Barnabas.App.KafkaScripts;

/// <summary>What <c>kafka-consumer-groups</c> does with some groups.</summary>
internal delegate Task GroupAction(Admin admin, IReadOnlyList<string> groups, TextWriter output, CancellationToken cancel);
