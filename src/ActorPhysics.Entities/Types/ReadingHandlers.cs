using System.Collections.Concurrent;
using System.Reflection;
using ActorPhysics.Serialization.Graphs;

namespace ActorPhysics.Entities.Types;

/// <summary>The handlers of one class whose code shows that they only read, so that they need no copy.</summary>
internal sealed class ReadingHandlers(Type entity, StateGraph state)
{
    private readonly ConcurrentDictionary<Handler, bool> _known = [];

    public bool Include(Handler handler) => _known.GetOrAdd(handler, static (each, self) => self.Search(each), this);

    private static bool IsHarmless(MethodBase method) => method.DeclaringType switch
    {
        { } type when type == typeof(RefusedException) => method.IsConstructor && type.IsSealed,
        { } type when type.Assembly == typeof(Entity).Assembly && type.IsAssignableTo(typeof(Entity)) =>
            method.Name is "get_State" or "get_Id" or "get_Exists" or "get_Now",
        _ => false,
    };

    private bool Search(Handler handler) => handler is { Method: { } method, Reply: { } reply }
        && state.IsOnlyReadBy(entity, method, handler.RequestCodec, reply, IsHarmless);
}
