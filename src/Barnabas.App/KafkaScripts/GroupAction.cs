using Barnabas.Client;

namespace Barnabas.App.KafkaScripts;

/// <summary>An action of <c>kafka-consumer-groups</c> on the selected groups.</summary>
internal delegate Task GroupAction(Admin admin, IReadOnlyList<string> groups, TextWriter output, CancellationToken cancellationToken);
