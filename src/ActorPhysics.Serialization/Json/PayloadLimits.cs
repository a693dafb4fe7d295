namespace ActorPhysics.Serialization.Json;

public static class PayloadLimits
{
    /// <summary>No node passes on a larger payload. A codec stops here, so an endless iterator or a much shared object does not use up the memory.</summary>
    public const int MaxBytes = 256 * 1024 * 1024;

    /// <summary>What a value counts for while a codec only inspects it.</summary>
    public const int BytesPerValue = 8;

    public static NotSupportedException TooLarge(Exception? cause = null) =>
        new($"The value is too large: it takes more than {MaxBytes >> 20} MiB. An object counts once for each reference to it.", cause);
}
