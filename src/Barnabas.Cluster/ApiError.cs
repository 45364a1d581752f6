using Barnabas.Base;

namespace Barnabas.Cluster;

/// <summary>An error code and message for a request or a part of it. The default value means success.</summary>
public readonly record struct ApiError(ErrorCode Error, string? Message)
{
    /// <summary>No error.</summary>
    public static readonly ApiError None;

    public bool IsNone => Error == ErrorCode.None;
}
