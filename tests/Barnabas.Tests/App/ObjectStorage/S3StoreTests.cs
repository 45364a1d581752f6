using Barnabas.App.ObjectStorage;
using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Shared;
using Microsoft.Extensions.Time.Testing;

namespace Barnabas.Tests.App.ObjectStorage;

/// <summary>Tests the store against a real server, with faults in between.</summary>
[Trait("Category", "Slow")]
public sealed class S3StoreTests : IDisposable
{
    private const int MultipartBytes = 9 << 20;

    private readonly S3Proxy _proxy = new();
    private readonly string _key = $"{Guid.NewGuid():N}/a.log";

    public void Dispose() => _proxy.Dispose();

    [PeerTheory(Need.S3)]
    [InlineData(1), InlineData(8 << 20), InlineData(MultipartBytes)]
    public void Object_is_written_with_a_plain_body_read_in_ranges_and_deleted(int length)
    {
        using var store = Open();
        var bytes = Put(store, length);
        var buffer = new byte[length + 1];

        Assert.Equal(length, store.FindLength(_key));
        Assert.True(buffer.AsSpan(0, store.Read(_key, 0, buffer)).SequenceEqual(bytes));
        Assert.Equal((1, bytes[^1]), (store.Read(_key, length - 1, buffer), buffer[0]));
        Assert.Equal(0, store.Read(_key, length, buffer));
        Assert.Equal(length, _proxy.Requests.Where(request => request.Is("PUT")).Sum(request => request.Body.Length));
        Assert.All(_proxy.Requests, request => Assert.DoesNotMatch("(?i)trailer|chunked|x-amz-checksum", request.Head));

        store.Delete(_key);
        store.Delete(_key);
        Assert.Null(store.FindLength(_key));
        AssertFails("NoSuchKey", () => store.Read(_key, 0, buffer));
    }

    [PeerFact(Need.S3)]
    public void Listing_continues_after_a_thousand_keys()
    {
        using var store = Open($"rsm.config.storage.s3.endpoint.url=http://127.0.0.1:{S3Server.Port}");
        Assert.Empty(store.List($"{_key}/"));
        var keys = Enumerable.Range(1000, 1001).Select(i => $"{_key}/{i}").ToList();
        keys.ForEach(key => store.Put(key, new MemorySource(Array.Empty<byte>()), 0));

        Assert.Equal(keys, store.List($"{_key}/").Select(each => each.Key));
    }

    [PeerTheory(Need.S3)]
    [InlineData(100), InlineData(MultipartBytes)]
    public void Upload_that_changes_in_transit_fails_and_leaves_nothing_after_a_deletion(int length)
    {
        using var store = Open();
        _proxy.Respond = request => request.Is("PUT") ? (request with { Body = new byte[request.Body.Length] }).Forward() : null;

        AssertFails($"cannot write {_key}", () => Put(store, length));
        Assert.Null(store.FindLength(_key));
        store.Delete(_key);
        store.Delete(_key);
        Assert.Equal(length == MultipartBytes ? 1 : 0, _proxy.Requests.Count(request => request.Is("DELETE", "uploadId")));
    }

    [PeerFact(Need.S3)]
    public void Error_in_a_successful_completion_fails_the_upload()
    {
        using var store = Open();
        _proxy.Respond = request =>
            request.Is("POST", "uploadId") ? S3Proxy.CreateResponse(200, "<Error><Code>InvalidPart</Code></Error>") : null;

        AssertFails($"cannot write {_key}", () => Put(store, MultipartBytes));
    }

    [PeerFact(Need.S3)]
    public void Throttled_upload_is_retried_with_its_whole_body()
    {
        using var store = Open();
        _proxy.Respond = _ => _proxy.Requests.Count == 1 ? S3Proxy.CreateResponse(503, "<Error><Code>SlowDown</Code></Error>") : null;
        Put(store, 100);

        Assert.Equal(100, store.FindLength(_key));
    }

    [PeerFact(Need.S3)]
    public void Transfers_that_make_progress_outlast_the_timeout()
    {
        var (time, blockTime) = (new FakeTimeProvider(), TimeSpan.FromMilliseconds(35));
        using var store = Open("rsm.config.storage.s3.api.call.timeout=4000", time);
        _proxy.OnBlock = () => time.Advance(blockTime);
        _proxy.Respond = request => S3Proxy.CreateResponse(200, new string('a', request.Is("GET") ? 8 << 20 : 0));
        var bytes = new byte[Put(store, 8 << 20).Length];

        // The sockets can buffer the whole response, so the clock must not run ahead of the client.
        var blocks = 0;
        _proxy.OnBlock = () =>
        {
            var position = (Interlocked.Increment(ref blocks) - 4) * S3Request.BlockBytes;
            SpinWait.SpinUntil(() => position < 0 || Volatile.Read(ref bytes[position]) != 0, Polling.Limit);
            time.Advance(blockTime);
        };
        Assert.Equal((bytes.Length, 2), (store.Read(_key, 0, bytes), _proxy.Requests.Count));
    }

    [PeerFact(Need.S3)]
    public void Stalled_part_is_repeated_without_the_other_parts()
    {
        using var store = Open("rsm.config.storage.s3.api.call.timeout=10000");
        var attempts = 0;
        _proxy.Respond = request => request.Is("PUT", "partNumber=2") && ++attempts == 1 ? [] : null;
        Put(store, MultipartBytes);
        Assert.Equal((MultipartBytes, 1), (store.FindLength(_key), _proxy.Requests.Count(request => request.Is("POST", "?uploads"))));
    }

    [ConfigKey("rsm.config.storage.s3.api.call.timeout")]
    [PeerTheory(Need.S3)]
    [InlineData(200), InlineData(403)]
    public void Response_that_stalls_in_its_body_times_out(int status)
    {
        using var store = Open("rsm.config.storage.s3.api.call.timeout=500");
        _proxy.Respond = _ => S3Proxy.CreateResponse(status, "<a>text</a>")[..^5];

        AssertFails("within 500 ms", () => store.Read(_key, 0, new byte[100]));
        AssertFails("within 500 ms", () => _ = store.List("").Any());
    }

    [PeerTheory(Need.S3)]
    [InlineData(""), InlineData("<html>Welcome</html>"), InlineData("{}")]
    public void Server_that_accepts_everything_is_not_taken_for_a_store(string body)
    {
        using var store = Open();
        _proxy.Respond = _ => S3Proxy.CreateResponse(200, body);

        AssertFails("S3", () => _ = store.List("").Any());
        AssertFails("ignored the requested range", () => store.Read(_key, 5, new byte[100]));
    }

    [PeerTheory(Need.S3)]
    [InlineData(301), InlineData(307)]
    public void Redirect_is_not_followed(int status)
    {
        using var store = Open();
        using var other = new S3Proxy();
        _proxy.Respond = _ => S3Proxy.CreateResponse(status, "", $"Location: {other.Endpoint}/events/{_key}\r\n");

        AssertFails("s3.region", () => Put(store, 100));
        Assert.Empty(other.Requests);
    }

    [PeerTheory(Need.S3)]
    [InlineData("{0}"), InlineData("<Error><Code>AccessDenied</Code><Message>{0}</Message></Error>")]
    public void Error_does_not_repeat_what_the_server_echoes(string format)
    {
        using var store = Open();
        _proxy.Respond = request => S3Proxy.CreateResponse(403, format.Replace("{0}", request.Head));

        Assert.DoesNotMatch($"{S3Server.KeyId}|Signature", AssertFails("HTTP 403", () => Put(store, 1)));
    }

    [ConfigKey("rsm.config.storage.aws.access.key.id")]
    [ConfigKey("rsm.config.storage.aws.secret.access.key")]
    [ConfigKey("rsm.config.storage.s3.bucket.name")]
    [PeerTheory(Need.S3)]
    [InlineData(BucketSettings.KeyIdKey), InlineData(BucketSettings.SecretKey), InlineData(BucketSettings.NameKey)]
    public void Error_names_the_wrong_setting(string key)
    {
        using var store = Open($"{key}=mistyped");

        AssertFails(key, () => _ = store.List("").Any());
    }

    [ConfigKey("rsm.config.storage.s3.endpoint.url")]
    [ConfigKey("rsm.config.storage.s3.region")]
    [PeerFact(Need.S3)]
    public void Request_is_signed_for_the_region_and_names_the_bucket_in_its_path()
    {
        using var store = Open(
            $"{BucketSettings.RegionKey}=attic {BucketSettings.EndpointKey}={_proxy.Endpoint.Replace("127.0.0.1", "localhost")}"
        );
        store.FindLength(_key);

        Assert.Matches($"(?s)^HEAD /events/{_key} .*/attic/s3/", Assert.Single(_proxy.Requests).Head);
    }

    [PeerFact(Need.S3)]
    public void Untrusted_certificate_is_rejected()
    {
        using var server = new S3Proxy(new TestCertificateAuthority().Issue());
        using var store = Open($"{BucketSettings.EndpointKey}={server.Endpoint}");

        AssertFails("certificate", () => Put(store, 1));
        Assert.Empty(server.Requests);
    }

    private static string AssertFails(string text, Action call)
    {
        var message = Assert.Throws<TieredStorageException>(() => Task.Run(call).WaitAsync(Polling.Limit).GetAwaiter().GetResult()).Message;
        Assert.True(message.Contains(text), message);
        return message;
    }

    private byte[] Put(S3Store store, int length)
    {
        var bytes = new byte[length];
        new Random(length).NextBytes(bytes);
        store.Put(_key, new MemorySource(bytes), length);
        return bytes;
    }

    private S3Store Open(string changes = "", TimeProvider? time = null)
    {
        var settings = $"{changes} {S3Server.GetSettings(_proxy.Endpoint)}".Trim().Split(' ').Select(setting => setting.Split('='));
        var config = BrokerConfig.FromSettings(settings.DistinctBy(pair => pair[0]).ToDictionary(pair => pair[0], pair => pair[1]));
        return new(new(config), time: time);
    }
}
