using Akka.Hosting;

namespace ActorPhysics.Akka.Configuration;

/// <summary>
/// Lets a test change an application's options before <c>WithActorPhysics</c> checks them and reads the files that they name. It is ambient,
/// because Akka.Hosting shows its builder neither to a service nor before the application's callback has run.
/// </summary>
internal static class OptionsOverride
{
    [ThreadStatic]
    private static Action<AkkaConfigurationBuilder, ActorPhysicsOptions>? _current;

    /// <param name="configure">Runs the application's callback on this thread.</param>
    public static T During<T>(Action<AkkaConfigurationBuilder, ActorPhysicsOptions> change, Func<T> configure)
    {
        Action<AkkaConfigurationBuilder, ActorPhysicsOptions>? outer = _current;
        _current = change;
        try
        {
            return configure();
        }
        finally
        {
            _current = outer;
        }
    }

    public static void ApplyTo(AkkaConfigurationBuilder builder, ActorPhysicsOptions options) => _current?.Invoke(builder, options);
}
