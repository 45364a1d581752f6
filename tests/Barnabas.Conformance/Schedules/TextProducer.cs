using System.Collections.Concurrent;
using System.Text;
using Barnabas.Client;
using Barnabas.Conformance.Support;
using Barnabas.Shared;
using Librdkafka = Confluent.Kafka;

namespace Barnabas.Conformance.Schedules;

/// <summary>An idempotent producer of one client library, which sends text to one topic. Owned by one thread at a time.</summary>
internal abstract class TextProducer : IDisposable
{
    public const string Java = "java",
        Rdkafka = "librdkafka",
        Dotnet = "barnabas";

    private readonly ConcurrentDictionary<string, string> _failures = new();

    /// <summary>The reason for each value that has failed.</summary>
    public IReadOnlyDictionary<string, string> Failures => _failures;

    public static TextProducer Create(string library, string bootstrap, string topic) =>
        library switch
        {
            Java => new JavaProducer(bootstrap, topic),
            Rdkafka => new RdkafkaProducer(bootstrap, topic),
            _ => new DotnetProducer(bootstrap, topic),
        };

    /// <summary>Sends a record without waiting. A header is <c>name=value</c>. No argument may contain a space.</summary>
    public abstract void Send(string key, string value, params string[] headers);

    /// <summary>Waits until each record is acknowledged or in <see cref="Failures"/>.</summary>
    public abstract void Flush();

    public abstract void Dispose();

    private static IEnumerable<KeyValuePair<string, byte[]?>> Parse(string[] headers) =>
        headers
            .Select(header => header.Split('=', 2))
            .Select(parts => new KeyValuePair<string, byte[]?>(parts[0], Encoding.UTF8.GetBytes(parts[1])));

    private sealed class JavaProducer(string bootstrap, string topic) : TextProducer
    {
        private readonly ChildProcess _process = ChildProcess.Start(
            "java",
            [
                "-Dorg.apache.logging.log4j.level=FATAL",
                "-Xmx256m",
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "-cp",
                ApacheKafka.ClassPath,
                Checkout.At("tests/Barnabas.Conformance/clients/java/LineProducer.java"),
                bootstrap,
                topic,
            ]
        );

        private int _flushes;

        public override void Send(string key, string value, params string[] headers) =>
            _process.WriteLine(string.Join(' ', [key, value, .. headers]));

        public override void Flush()
        {
            _process.WriteLine("");
            _flushes++;
            Polling.Until(() => _process.HasExited || _process.Output.Split('\n').Count(line => line == "flushed") == _flushes);
            Assert.False(_process.HasExited, _process.Errors);
            foreach (var words in _process.Output.Split('\n').Select(line => line.Split(' ', 3)).Where(words => words[0] == "failed"))
            {
                _failures[words[1]] = words[2];
            }
        }

        public override void Dispose() => _process.Dispose();
    }

    private sealed class RdkafkaProducer(string bootstrap, string topic) : TextProducer
    {
        private readonly Librdkafka.IProducer<string, string> _producer = new Librdkafka.ProducerBuilder<string, string>(
            new Librdkafka.ProducerConfig { BootstrapServers = bootstrap, EnableIdempotence = true }
        )
            .SetLogHandler((_, _) => { })
            .Build();

        public override void Send(string key, string value, params string[] headers)
        {
            var message = new Librdkafka.Message<string, string>
            {
                Key = key,
                Value = value,
                Headers = [],
            };
            foreach (var (name, bytes) in Parse(headers))
            {
                message.Headers.Add(name, bytes);
            }

            _producer.Produce(topic, message, report =>
            {
                if (report.Error.IsError)
                {
                    _failures[value] = $"{report.Error.Code}: {report.Error.Reason}";
                }
            });
        }

        public override void Flush() => Assert.Equal(0, _producer.Flush(Polling.Limit));

        public override void Dispose() => _producer.Dispose();
    }

    private sealed class DotnetProducer(string bootstrap, string topic) : TextProducer
    {
        private readonly Producer<string, string> _producer = new(
            new ProducerOptions
            {
                BootstrapServers = bootstrap,
                DeliveryTimeout = Polling.Limit,
                Compression = Protocol.Records.CompressionType.Zstd,
            }
        );

        private readonly List<Task> _sends = [];

        public override void Send(string key, string value, params string[] headers) =>
            _sends.Add(SendAsync(new ProduceRecord<string, string>(topic, key, value) { Headers = [.. Parse(headers)] }, value));

        public override void Flush() => Task.WaitAll(_sends);

        public override void Dispose() => _producer.Dispose();

        private async Task SendAsync(ProduceRecord<string, string> record, string value)
        {
            try
            {
                await _producer.SendAsync(record).ConfigureAwait(false);
            }
            catch (BarnabasException error)
            {
                _failures[value] = $"{error.Error}: {error.Message}";
            }
        }
    }
}
