using System.Reflection;

namespace ActorPhysics.Serialization.Inspection;

/// <summary>
/// Finds the fields that hot reload appends to a module's metadata. Edited code runs at once, while reflection shows the old members for up to
/// seconds, until the runtime has cleared its caches.
/// </summary>
internal sealed class AddedFields
{
    private const int FirstFieldToken = 0x0400_0001;

    private readonly Module _module;
    private int _nextToken = FirstFieldToken;

    public AddedFields(Module module)
    {
        _module = module;
        while (HasNext())
        {
            _nextToken++;
        }
    }

    /// <summary>Returns the owner of a field that was added and not yet taken; null if there is none.</summary>
    public Type? TakeOwner() => HasNext() ? _module.ResolveField(_nextToken++)?.DeclaringType : null;

    private bool HasNext()
    {
        try
        {
            return _module.ResolveSignature(_nextToken) is not [];
        }
        catch (ArgumentOutOfRangeException)
        {
            return false;
        }
    }
}
