namespace Barnabas.Connect.Capture.MySql;

/// <summary>The error numbers to which the source reacts. Both servers use the same numbers unless noted.</summary>
internal static class ErrorCodes
{
    public const int DatabaseAccessDenied = 1044;
    public const int AccessDenied = 1045;
    public const int UnknownDatabase = 1049;
    public const int TableAccessDenied = 1142;
    public const int ColumnAccessDenied = 1143;
    public const int UnknownTable = 1146;
    public const int LockWaitTimeout = 1205;
    public const int Deadlock = 1213;
    public const int PrivilegeRequired = 1227;
    public const int CannotSendBinlog = 1236;
    public const int WrongObjectKind = 1347;
    public const int TableDefinitionChanged = 1412;

    /// <summary>MariaDB: another replica has connected with the same server ID.</summary>
    public const int SameServerId = 4052;
}
