using System.Buffers;
using System.Net;
using System.Net.Http.Headers;
using Amazon.S3;
using Amazon.S3.Model;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;

namespace Barnabas.App.ObjectStorage;

/// <summary>Stores objects in a bucket of Amazon S3 or a compatible server. Thread-safe.</summary>
internal sealed class S3Store(BucketSettings bucket, Action<string>? onRetry = null, TimeProvider? time = null) : IObjectStore
{
    private const int CopyBytes = 64 << 10;

    private readonly S3Connection _connection = new(bucket, onRetry, time);

    /// <inheritdoc/>
    public string Location => _connection.Location;

    /// <inheritdoc/>
    public void Put(string key, IByteSource source, long length) => new S3Upload(_connection, bucket, key, source, length).Run();

    /// <inheritdoc/>
    public unsafe int Read(string key, long position, Span<byte> buffer)
    {
        if (buffer.IsEmpty)
        {
            return 0;
        }

        fixed (byte* start = buffer)
        {
            using var target = new UnmanagedMemoryStream(start, 0, buffer.Length, FileAccess.Write);
            var request = new GetObjectRequest
            {
                BucketName = bucket.Name,
                Key = key,
                ByteRange = new(position, position + buffer.Length - 1),
            };
            return _connection.Transfer($"read {key}", attempts: 1, (client, deadline) => DownloadAsync(client, request, target, deadline));
        }
    }

    /// <inheritdoc/>
    public long? FindLength(string key) => FindMetadata(key)?.ContentLength;

    /// <inheritdoc/>
    public void VerifyPermanent(string key)
    {
        if (FindMetadata(key)?.Expiration is { } expiration)
        {
            throw new TieredStorageException(
                $"a lifecycle rule of {Location} will delete {key} on {expiration.ExpiryDate:yyyy-MM-dd}. "
                    + "The store has the only copy of old records, so remove that rule, and set retention.ms on the topics instead"
            );
        }
    }

    /// <inheritdoc/>
    public void Delete(string key)
    {
        // Some servers report a missing object, although Amazon S3 does not.
        _connection.Call($"delete {key}", (client, cancellationToken) =>
            AllowAsync(HttpStatusCode.NotFound, client.DeleteObjectAsync(bucket.Name, key, cancellationToken))
        );
        var unfinished = _connection.Call($"list the multipart uploads of {key}", (client, cancellationToken) =>
            client.ListMultipartUploadsAsync(bucket.Name, key, cancellationToken)
        );
        foreach (var upload in unfinished.MultipartUploads?.FindAll(upload => upload.Key == key) ?? [])
        {
            _connection.Call($"abort a multipart upload of {key}", (client, cancellationToken) =>
                AllowAsync(HttpStatusCode.NotFound, client.AbortMultipartUploadAsync(bucket.Name, key, upload.UploadId, cancellationToken))
            );
        }
    }

    /// <inheritdoc/>
    public IEnumerable<(string Key, long Length)> List(string folder)
    {
        var request = new ListObjectsV2Request { BucketName = bucket.Name, Prefix = folder };
        do
        {
            var page = _connection.Call($"list /{folder}", (client, cancellationToken) =>
                client.ListObjectsV2Async(request, cancellationToken)
            );
            if (
                page.IsTruncated is not { } hasMore
                || (hasMore && (page.NextContinuationToken ?? request.ContinuationToken) == request.ContinuationToken)
            )
            {
                throw new TieredStorageException($"cannot list /{folder} in {Location}: the response is not a complete S3 listing");
            }

            // Consoles and copy tools create empty objects that stand for folders.
            foreach (var found in page.S3Objects?.FindAll(each => !each.Key.EndsWith('/')) ?? [])
            {
                yield return (found.Key, found.Size ?? -1);
            }

            request.ContinuationToken = hasMore ? page.NextContinuationToken : null;
        } while (request.ContinuationToken is not null);
    }

    /// <inheritdoc/>
    public void Dispose() => _connection.Dispose();

    private GetObjectMetadataResponse? FindMetadata(string key) =>
        _connection.Call($"find {key}", (client, cancellationToken) =>
            AllowAsync(HttpStatusCode.NotFound, client.GetObjectMetadataAsync(bucket.Name, key, cancellationToken))
        );

    private static async Task<int> DownloadAsync(
        AmazonS3Client client,
        GetObjectRequest request,
        UnmanagedMemoryStream target,
        ProgressDeadline deadline
    )
    {
        using var response = await AllowAsync(HttpStatusCode.RequestedRangeNotSatisfiable, client.GetObjectAsync(request, deadline.Token))
            .ConfigureAwait(false);
        if (response is null)
        {
            return 0;
        }

        var start = ContentRangeHeaderValue.TryParse(response.ContentRange, out var range) ? range.From : 0;
        if (start != request.ByteRange.Start || response.ContentLength > target.Capacity)
        {
            throw new TieredStorageException("the server or a proxy has ignored the requested range");
        }

        using var buffer = MemoryPool<byte>.Shared.Rent(CopyBytes);
        target.Position = 0;
        while (await response.ResponseStream.ReadAsync(buffer.Memory, deadline.Token).ConfigureAwait(false) is > 0 and var count)
        {
            target.Write(buffer.Memory.Span[..count]);
            deadline.OnTransferred(count);
        }

        return (int)target.Position;
    }

    // Returns null if the response has the given error status.
    private static async Task<T?> AllowAsync<T>(HttpStatusCode status, Task<T> call)
        where T : class
    {
        try
        {
            return await call.ConfigureAwait(false);
        }
        catch (AmazonS3Exception e) when (e.StatusCode == status && e.ErrorCode != "NoSuchBucket")
        {
            return null;
        }
    }
}
