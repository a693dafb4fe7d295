using System.Diagnostics.CodeAnalysis;

namespace ActorPhysics.Entities.Events;

/// <summary>A test host registers it, to keep a projection from a database that the test has not asked for.</summary>
[Experimental("APINTERNAL")]
public interface IProjectionGuard
{
    /// <exception cref="InvalidOperationException">The projection must not run.</exception>
    void Require(string projection);
}
