using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using Amazon.S3.Model;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;

namespace Barnabas.App.ObjectStorage;

/// <summary>Writes one object, in parts if it is large. The server verifies the MD5 of each request. Owned by the calling thread.</summary>
internal sealed class S3Upload(S3Connection connection, BucketSettings bucket, string key, IByteSource source, long length)
{
    private const int PartBytes = 8 << 20,
        MinRepeatedBytes = 1 << 20,
        Attempts = 3;
    private const string ContentType = "application/octet-stream";

    // The shared pool would keep an array for every thread that has run an upload.
    private static readonly ArrayPool<byte> Buffers = ArrayPool<byte>.Create(PartBytes, maxArraysPerBucket: 2);

    private readonly byte[] _buffer = Buffers.Rent((int)Math.Min(length, PartBytes));

    // TLS already protects the body, so a second hash would only cost CPU time.
    private bool UsesTls => bucket.Endpoint?.StartsWith("http:", StringComparison.OrdinalIgnoreCase) != true;

    private string Action => $"write {key}";

    /// <summary>Uploads the object. The parts of a failed upload remain until the key is deleted.</summary>
    public void Run()
    {
        if (length <= PartBytes)
        {
            PutWhole();
        }
        else
        {
            PutParts();
        }

        // After a failure, the HTTP client may still be reading the buffer.
        Buffers.Return(_buffer);
    }

    private void PutWhole()
    {
        var (count, md5) = ReadPart(0);
        connection.Transfer(Action, count < MinRepeatedBytes ? 1 : Attempts, (client, deadline) => client.PutObjectAsync(
                new PutObjectRequest
                {
                    BucketName = bucket.Name,
                    Key = key,
                    ContentType = ContentType,
                    UseChunkEncoding = false,
                    DisablePayloadSigning = UsesTls,
                    InputStream = new Body(_buffer, count, deadline),
                    MD5Digest = md5,
                },
                deadline.Token
            ));
    }

    private void PutParts()
    {
        var start = new InitiateMultipartUploadRequest
        {
            BucketName = bucket.Name,
            Key = key,
            ContentType = ContentType,
        };
        var id = connection
            .Call(Action, (client, cancellationToken) => client.InitiateMultipartUploadAsync(start, cancellationToken))
            .UploadId;
        var completion = new CompleteMultipartUploadRequest
        {
            BucketName = bucket.Name,
            Key = key,
            UploadId = id,
            PartETags = [],
        };
        for (var position = 0L; position < length; position += PartBytes)
        {
            var number = completion.PartETags.Count + 1;
            var (count, md5) = ReadPart(position);
            var response = connection.Transfer(Action, Attempts, (client, deadline) => client.UploadPartAsync(
                    new UploadPartRequest
                    {
                        BucketName = bucket.Name,
                        Key = key,
                        UploadId = id,
                        PartNumber = number,
                        UseChunkEncoding = false,
                        DisablePayloadSigning = UsesTls,
                        InputStream = new Body(_buffer, count, deadline),
                        MD5Digest = md5,
                    },
                    deadline.Token
                ));
            completion.PartETags.Add(new(number, response.ETag));
        }

        connection.Call(Action, (client, cancellationToken) => client.CompleteMultipartUploadAsync(completion, cancellationToken));
    }

    [SuppressMessage("Security", "CA5351", Justification = "MD5 is the only checksum that all S3-compatible servers verify.")]
    private (int Count, string Md5) ReadPart(long position)
    {
        var count = source.Read(_buffer.AsSpan(0, (int)Math.Min(PartBytes, length - position)), position);
        return (count, Convert.ToBase64String(MD5.HashData(_buffer.AsSpan(0, count))));
    }

    /// <summary>Reports each read as progress. All other reads of a derived memory stream call this method.</summary>
    private sealed class Body(byte[] bytes, int length, ProgressDeadline deadline) : MemoryStream(bytes, 0, length, writable: false)
    {
        public override int Read(byte[] buffer, int offset, int count)
        {
            var read = base.Read(buffer, offset, count);
            deadline.OnTransferred(read);
            return read;
        }
    }
}
