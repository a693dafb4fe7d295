using System.Runtime.CompilerServices;

// Programs compiled against 0.4.0 look for these types in this assembly.
[assembly: TypeForwardedTo(typeof(ActorPhysics.Http.EntityHttpOptions))]
[assembly: TypeForwardedTo(typeof(Microsoft.AspNetCore.Http.EntityHttpExtensions))]
