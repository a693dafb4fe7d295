using ActorPhysics.Wire.Protos.Entities;

namespace ActorPhysics.Entities.Server.Import;

/// <summary>How an operator sees one call or message.</summary>
internal static class WaitingText
{
    /// <summary>The destination, or the entity that gets the message.</summary>
    public static string TargetOf(WaitingItem item) =>
        item.Receiver.IsEmpty ? item.Queue : item.Receiver.ToStringUtf8();

    public static string LineOf(WaitingItem item)
    {
        string from = item.Owner.IsEmpty ? "" : $"from {item.Owner.ToStringUtf8()} ";
        string request = $"{item.RequestName} {item.Request.ToStringUtf8()}".Trim();
        return $"{item.Key}  {from}to {TargetOf(item)}: {request}";
    }
}
